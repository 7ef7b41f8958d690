// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import TaskScheduling

/// The first time, and all times at which the expression matches after it; `end` if there are no more.
///
/// The times are those that the program itself gives for the expression: cronie 1.7.2, Quartz 2.5, Spring 7.1, Temporal 1.32
/// and Jenkins 2.579.
private typealias Example = (expression: String, times: String)

private func expect(_ text: String, _ dialect: CronDialect, matchesAt times: String) throws {
    let expression = try CronExpression(text, dialect: dialect)
    let times = times.split(separator: " ").map { LocalDateTime(String($0)) }
    for (time, next) in zip(times, times.dropFirst()) {
        let found = expression.next(after: try #require(time))
        #expect(found == next, "\(text)")
    }
    for (time, next) in zip(times, times.dropFirst()).dropFirst() {
        guard let next else { continue }
        #expect(expression.previous(before: next) == time)
        #expect(expression.next(after: LocalDateTime(secondsSince1970: next.secondsSince1970 - 1)) == next)
    }
}

/// Expects an error at the column, counted from 1, with this in its message.
private func expect(_ text: String, _ dialect: CronDialect, isRefusedAt column: Int?, _ hint: String) {
    let error = #expect(throws: ScheduleError.self) { try CronExpression(text, dialect: dialect) }
    #expect(error?.column == column, "\(text)")
    #expect(error?.message.contains(hint) == true, "\(text): \(error?.message ?? "")")
}

/// Expects that two expressions match at the same times.
private func expect(_ text: String, _ dialect: CronDialect, isLike other: String) throws {
    let (expression, other) = (
        try CronExpression(text, dialect: dialect, name: "nightly"),
        try CronExpression(other, dialect: dialect, name: "nightly")
    )
    #expect(expression.times == other.times, "\(text)")
    #expect(expression.followsElapsedTime == other.followsElapsedTime, "\(text)")
}

@Suite
struct VixieCronExpressionTests {
    /// crontab(5) of cronie.
    private static let manual: [Example] = [
        ("5 0 * * *", "2025-12-31T23:59 2026-01-01T00:05 2026-01-02T00:05"),
        ("15 14 1 * *", "2025-12-31T23:59 2026-01-01T14:15 2026-02-01T14:15 2026-03-01T14:15"),
        ("0 22 * * 1-5", "2026-01-01T00:00 2026-01-01T22:00 2026-01-02T22:00 2026-01-05T22:00"),
        ("23 0-23/2 * * *", "2026-01-01T20:00 2026-01-01T20:23 2026-01-01T22:23 2026-01-02T00:23"),
        ("5 4 * * sun", "2025-12-31T23:59 2026-01-04T04:05 2026-01-11T04:05"),
        ("* * * * *", "2025-12-31T23:59 2026-01-01T00:00 2026-01-01T00:01"),
        ("0-59 * * * *", "2026-02-28T23:58 2026-02-28T23:59 2026-03-01T00:00"),
        (
            "30 4 1,15 * 5",
            "2025-12-31T23:59 2026-01-01T04:30 2026-01-02T04:30 2026-01-09T04:30 2026-01-15T04:30 2026-01-16T04:30"
        ),
        ("*/35 * * * *", "2025-12-31T23:59 2026-01-01T00:00 2026-01-01T00:35 2026-01-01T01:00"),
        ("0 */23 * * *", "2025-12-31T23:59 2026-01-01T00:00 2026-01-01T23:00 2026-01-02T00:00"),
        (
            "0 8-11 * * *",
            "2025-12-31T23:59 2026-01-01T08:00 2026-01-01T09:00 2026-01-01T10:00 2026-01-01T11:00 2026-01-02T08:00"
        ),
        ("0 */2 * * *", "2026-01-01T21:00 2026-01-01T22:00 2026-01-02T00:00"),
        ("0 1,2,5,9 * * *", "2026-01-01T04:00 2026-01-01T05:00 2026-01-01T09:00 2026-01-02T01:00"),
        ("0 0-4,8-12 * * *", "2026-01-01T03:00 2026-01-01T04:00 2026-01-01T08:00 2026-01-01T09:00"),
        ("0 0 * * mon,wed,fri", "2025-12-31T23:59 2026-01-02T00:00 2026-01-05T00:00 2026-01-07T00:00 2026-01-09T00:00"),
        ("0 0 1 jan-mar *", "2025-12-31T23:59 2026-01-01T00:00 2026-02-01T00:00 2026-03-01T00:00 2027-01-01T00:00"),
        ("0 * * * *", "2026-01-01T22:30 2026-01-01T23:00 2026-01-02T00:00"),
    ]

    private static let others: [Example] = [
        ("0 0 13 * 5", "2025-12-31T23:59 2026-01-02T00:00 2026-01-09T00:00 2026-01-13T00:00 2026-01-16T00:00"),
        ("0 0 */2 * 5", "2025-12-31T23:59 2026-01-09T00:00 2026-01-23T00:00 2026-02-13T00:00"),
        ("0 0 13 * */5", "2026-08-01T00:00 2026-09-13T00:00 2026-11-13T00:00"),
        ("0 0 1,* * 5", "2025-12-31T23:59 2026-01-01T00:00 2026-01-02T00:00 2026-01-03T00:00"),
        ("0 0 * * fri-sun", "2025-12-31T23:59 2026-01-02T00:00 2026-01-03T00:00 2026-01-04T00:00 2026-01-09T00:00"),
        ("0 0 * * 6-0", "2025-12-31T23:59 2026-01-03T00:00 2026-01-04T00:00 2026-01-10T00:00"),
        ("0 0 * * 7", "2025-12-31T23:59 2026-01-04T00:00 2026-01-11T00:00"),
        ("*/100 * * * *", "2025-12-31T23:59 2026-01-01T00:00 2026-01-01T01:00"),
        ("0 0 29 2 *", "2025-12-31T23:59 2028-02-29T00:00 2032-02-29T00:00"),
        ("0 0 1 * 1-5/2", "2025-12-31T23:59 2026-01-01T00:00 2026-01-02T00:00 2026-01-05T00:00 2026-01-07T00:00"),
    ]

    @Test(arguments: manual + others)
    func matchesWhenCronDoes(expression: String, times: String) throws {
        try expect(expression, .vixie, matchesAt: times)
    }

    @Test(arguments: [
        ("@yearly", "0 0 1 1 *"), ("@annually", "0 0 1 1 *"), ("@monthly", "0 0 1 * *"), ("@weekly", "0 0 * * 0"),
        ("@daily", "0 0 * * *"), ("@midnight", "0 0 * * *"), ("@hourly", "0 * * * *"),
        ("0-23/2 0 * * *", "0,2,4,6,8,10,12,14,16,18,20,22 0 * * *"), ("  0\t0  * * SUN\n", "0 0 * * 7"),
        ("0 0 * JAN,jul-Sep Mon-fri", "0 0 * 1,7,8,9 1-5"), ("00 007 * * *", "0 7 * * *"),
    ])
    func readsTheSameFrom(text: String, other: String) throws {
        try expect(text, .vixie, isLike: other)
    }

    @Test(
        arguments: [
            ("", nil, "wants 5 fields"), ("0 0 * *", nil, "wants 5 fields"), ("0 0 * * * root", 11, "a command"),
            ("0 30 2 * * *", 12, "seconds"), ("60 0 * * *", 1, "write 0 to 59"), ("0 24 * * *", 3, "write 0 to 23"),
            ("0 0 0 * *", 5, "write 1 to 31"), ("0 0 1 13 *", 7, "write 1 to 12"), ("0 0 * * 1,8", 11, "write 0 to 7"),
            // cronie takes these ranges, and matches nothing.
            ("0 0 * * 5-1", 9, "write `5,6,0,1`"), ("0 0 * * fri-mon", 9, "write `5,6,0,1`"),
            ("0 0 * * 5-0/2", 9, "write `5,0`"), ("0 20-6 * * *", 3, "write `20-23,0-6`"),
            ("5/15 * * * *", 2, "write `5-59/15`"), ("*/0 * * * *", 2, "from 1 on"), ("1,,2 * * * *", 3, "comma"),
            ("1, * * * *", 3, "comma"), ("*5 * * * *", 2, "does not fit"), ("0 0 * * monday", 9, "write `mon`"),
            ("0 0 * foo *", 7, "numbers or names"), ("0 0 L * *", 5, "quartz, spring"),
            ("0 0 ? * *", 5, "write numbers"),
            ("H 0 * * *", 1, "jenkins"), ("0 0 1\u{2013}5 * *", 6, "replace this character"),
            ("0 0 * * *\n1 1 * * *", 10, "one line"), ("# daily", 1, "comment"), ("@Daily", 1, "`@daily`"),
            ("@every 5h", 1, "interval"), ("CRON_TZ=Japan 5 0 * * *", 1, "time zone"), ("15~6 0 * * *", 1, "`6~15`"),
            ("6~15/2 0 * * *", 5, "does not fit"), ("99999999999999999999 0 * * *", 1, "write 0 to 59"),
        ] as [(String, Int?, String)]
    )
    func refuses(text: String, column: Int?, hint: String) {
        expect(text, .vixie, isRefusedAt: column, hint)
    }

    @Test
    func rebootIsRefusedWithBothMeanings() {
        for dialect in CronDialect.allCases {
            expect("@reboot", dialect, isRefusedAt: 1, "once for each revision")
            expect("@reboot", dialect, isRefusedAt: 1, "once on each host")
        }
    }

    @Test(arguments: ["0 0 30 2 *", "0 0 31 4,6,9,11 *", "0 0 30-31 feb *"])
    func aDayThatNoYearHasIsImpossible(text: String) {
        let error = #expect(throws: ScheduleError.self) { try CronExpression(text) }
        #expect(error?.code == .impossibleDate)
        #expect(error?.column == 5)
    }

    @Test
    func theNamePicksANumberForATilde() throws {
        let start = try #require(LocalDateTime("2026-01-01T00:00"))
        var minutes = Set<Int>()
        for number in 0..<200 {
            let expression = try CronExpression("6~15 ~ * * *", name: "task-\(number)")
            minutes.insert(try #require(expression.next(after: start)).minute)
            let again = try CronExpression("6~15 ~ * * *", name: "task-\(number)")
            #expect(expression == again)
        }
        #expect(minutes == Set(6...15))
        try expect("~8 9~ * * *", .vixie, matchesAt: "2026-01-01T00:00 2026-01-01T09:00 2026-01-02T09:00")
    }

    /// `MIN_STAR` and `HR_STAR` in the source of cronie.
    @Test(arguments: [
        ("* 2 * * *", true), ("*/15 2 * * *", true), ("30 * * * *", true), ("30 */2 * * *", true), ("@hourly", true),
        ("30 2 * * *", false), ("0-59 2 * * *", false), ("1,* 2 * * *", false), ("@daily", false),
    ])
    func followsElapsedTimeIfMinuteOrHourBeginsWithAStar(text: String, followsElapsedTime: Bool) throws {
        #expect(try CronExpression(text).followsElapsedTime == followsElapsedTime)
    }
}

@Suite
struct QuartzCronExpressionTests {
    /// The tutorials about CronTrigger, and the documentation of `CronExpression`.
    private static let manual: [Example] = [
        ("0 0 12 * * ?", "2025-12-31T23:59 2026-01-01T12:00 2026-01-02T12:00"),
        ("0 15 10 ? * *", "2025-12-31T23:59 2026-01-01T10:15 2026-01-02T10:15"),
        ("0 15 10 * * ?", "2025-12-31T23:59 2026-01-01T10:15 2026-01-02T10:15"),
        ("0 15 10 * * ? *", "2025-12-31T23:59 2026-01-01T10:15 2026-01-02T10:15"),
        ("0 15 10 * * ? 2005", "2005-12-30T12:00 2005-12-31T10:15 end"),
        ("0 * 14 * * ?", "2026-01-01T14:58 2026-01-01T14:59 2026-01-02T14:00"),
        ("0 0/5 14 * * ?", "2026-01-01T14:50 2026-01-01T14:55 2026-01-02T14:00"),
        ("0 0/5 14,18 * * ?", "2026-01-01T14:50 2026-01-01T14:55 2026-01-01T18:00"),
        ("0 0-5 14 * * ?", "2026-01-01T14:04 2026-01-01T14:05 2026-01-02T14:00"),
        ("0 10,44 14 ? 3 WED", "2026-03-24T00:00 2026-03-25T14:10 2026-03-25T14:44 2027-03-03T14:10"),
        ("0 15 10 ? * MON-FRI", "2025-12-31T23:59 2026-01-01T10:15 2026-01-02T10:15 2026-01-05T10:15"),
        ("0 15 10 15 * ?", "2025-12-31T23:59 2026-01-15T10:15 2026-02-15T10:15"),
        ("0 15 10 L * ?", "2025-12-31T23:59 2026-01-31T10:15 2026-02-28T10:15 2026-03-31T10:15"),
        ("0 15 10 L-2 * ?", "2025-12-31T23:59 2026-01-29T10:15 2026-02-26T10:15 2026-03-29T10:15"),
        ("0 15 10 ? * 6L", "2025-12-31T23:59 2026-01-30T10:15 2026-02-27T10:15 2026-03-27T10:15"),
        ("0 15 10 ? * 6L 2002-2005", "2005-10-31T00:00 2005-11-25T10:15 2005-12-30T10:15 end"),
        ("0 15 10 ? * 6#3", "2025-12-31T23:59 2026-01-16T10:15 2026-02-20T10:15 2026-03-20T10:15"),
        ("0 0 12 1/5 * ?", "2026-01-20T00:00 2026-01-21T12:00 2026-01-26T12:00 2026-01-31T12:00 2026-02-01T12:00"),
        ("0 11 11 11 11 ?", "2025-12-31T23:59 2026-11-11T11:11 2027-11-11T11:11"),
        (
            "0/5 14,18,3-39,52 * ? JAN,MAR,SEP MON-FRI 2002-2010",
            "2002-01-01T00:39:50 2002-01-01T00:39:55 2002-01-01T00:52 2002-01-01T00:52:05"
        ),
        ("0 0 12 ? * WED", "2025-12-31T23:59 2026-01-07T12:00 2026-01-14T12:00"),
        ("0 0 12 ? * MON,WED,FRI", "2025-12-31T23:59 2026-01-02T12:00 2026-01-05T12:00 2026-01-07T12:00"),
        (
            "0 0 12 ? * MON-WED,SAT",
            "2025-12-31T23:59 2026-01-03T12:00 2026-01-05T12:00 2026-01-06T12:00 2026-01-07T12:00 2026-01-10T12:00"
        ),
        ("0 3/20 * * * ?", "2025-12-31T23:59 2026-01-01T00:03 2026-01-01T00:23 2026-01-01T00:43 2026-01-01T01:03"),
        ("0 0/5 * * * ?", "2026-01-01T00:54 2026-01-01T00:55 2026-01-01T01:00"),
        ("10 0/5 * * * ?", "2025-12-31T23:59 2026-01-01T00:00:10 2026-01-01T00:05:10"),
        ("0/20 * * * * ?", "2025-12-31T23:59 2025-12-31T23:59:20 2025-12-31T23:59:40 2026-01-01T00:00"),
        ("15 0/2 * * * ?", "2026-01-01T00:58:30 2026-01-01T01:00:15 2026-01-01T01:02:15"),
        ("0 0/3 17-23 * * ?", "2026-01-01T23:55 2026-01-01T23:57 2026-01-02T17:00"),
        ("0,30 * * ? * MON-FRI", "2026-01-02T23:59 2026-01-02T23:59:30 2026-01-05T00:00"),
        ("0,30 * * ? * SAT,SUN", "2026-01-04T23:59 2026-01-04T23:59:30 2026-01-10T00:00"),
        ("/5 * * ? * *", "2025-12-31T23:59:50 2025-12-31T23:59:55 2026-01-01T00:00"),
        ("0 0/35 * * * ?", "2025-12-31T23:59 2026-01-01T00:00 2026-01-01T00:35 2026-01-01T01:00"),
        ("0 42 10 * * ?", "2025-12-31T23:59 2026-01-01T10:42 2026-01-02T10:42"),
        ("0 42 10 ? * WED", "2025-12-31T23:59 2026-01-07T10:42 2026-01-14T10:42"),
        ("0 30 10-13 ? * WED,FRI", "2026-01-02T12:00 2026-01-02T12:30 2026-01-02T13:30 2026-01-07T10:30"),
        ("0 0/30 8-9 5,20 * ?", "2026-01-05T08:59 2026-01-05T09:00 2026-01-05T09:30 2026-01-20T08:00"),
        ("0 0/2 8-17 * * ?", "2026-01-01T17:57 2026-01-01T17:58 2026-01-02T08:00"),
        ("0 0 0 5,15,L * ?", "2025-12-31T23:59 2026-01-05T00:00 2026-01-15T00:00 2026-01-31T00:00 2026-02-05T00:00"),
        ("0 0 0 15W * ?", "2026-01-16T00:00 2026-02-16T00:00 2026-03-16T00:00 2026-04-15T00:00"),
        (
            "0 0 0 1W * ?",
            "2026-01-02T00:00 2026-02-02T00:00 2026-03-02T00:00 2026-04-01T00:00 2026-05-01T00:00 2026-06-01T00:00"
        ),
        ("0 0 0 LW * ?", "2025-12-31T23:59 2026-01-30T00:00 2026-02-27T00:00 2026-03-31T00:00"),
        ("0 0 0 ? * 2#1", "2025-12-31T23:59 2026-01-05T00:00 2026-02-02T00:00"),
        ("0 0 0 ? * 4#5", "2025-12-31T23:59 2026-04-29T00:00 2026-07-29T00:00 2026-09-30T00:00"),
        ("0 0 0 ? * FRI#3", "2025-12-31T23:59 2026-01-16T00:00 2026-02-20T00:00"),
        ("0 0 0 ? * FRIL", "2025-12-31T23:59 2026-01-30T00:00 2026-02-27T00:00"),
        ("0 0 0 ? * L", "2025-12-31T23:59 2026-01-03T00:00 2026-01-10T00:00"),
        (
            "0 0 22-2 ? * *",
            "2026-01-01T22:00 2026-01-01T23:00 2026-01-02T00:00 2026-01-02T01:00 2026-01-02T02:00 2026-01-02T22:00"
        ),
        (
            "0 0 0 1 NOV-FEB ?",
            "2025-12-31T23:59 2026-01-01T00:00 2026-02-01T00:00 2026-11-01T00:00 2026-12-01T00:00 2027-01-01T00:00"
        ),
        ("0 0 0 1 7/6 ?", "2025-12-31T23:59 2026-07-01T00:00 2027-07-01T00:00"),
        ("0 0 0 15W * ?", "2026-07-16T00:00 2026-08-14T00:00"),
        ("0 0 0 1W * ?", "2026-07-02T00:00 2026-08-03T00:00"),
        ("0 0 0 31W * ?", "2026-05-01T00:00 2026-05-29T00:00 2026-07-31T00:00"),
        ("0 0 0 L-3W * ?", "2025-12-31T23:59 2026-01-28T00:00 2026-02-25T00:00"),
        ("/15 0 0 1,,2 * ?", "2026-01-01T00:00:40 2026-01-01T00:00:45 2026-01-02T00:00 2026-01-02T00:00:15"),
        ("0 0 0 ? * */2", "2025-12-31T23:59 2026-01-01T00:00 2026-01-03T00:00 2026-01-04T00:00 2026-01-06T00:00"),
    ]

    @Test(arguments: manual)
    func matchesWhenQuartzDoes(expression: String, times: String) throws {
        try expect(expression, .quartz, matchesAt: times)
    }

    @Test(arguments: [
        ("0 15 10 ? * 6L", "0 15 10 ? * fril"), ("0 0 0 ? * 6-2", "0 0 0 ? * FRI,SAT,SUN,MON"),
        ("0 0 0 28-2 * ?", "0 0 0 28,29,30,31,1,2 * ?"), ("50-10/5 * * * * ?", "50,55,0,5,10 * * * * ?"),
        ("0 0 0 ? * L", "0 0 0 ? * SAT"), ("0 0 0 l-0 * ?", "0 0 0 L * ?"),
        ("0 0 0 1 1 ? 2020/50", "0 0 0 1 1 ? 2020,2070,2120,2170"),
    ])
    func readsTheSameFrom(text: String, other: String) throws {
        try expect(text, .quartz, isLike: other)
    }

    @Test(
        arguments: [
            // The tutorial has this as its simplest example, and Quartz refuses it.
            ("* * * * ? *", 9, "`?`"),
            ("0 0 12 * * *", 12, "write `?` here"), ("0 0 12 * * 4", 8, "write `?` here"),
            ("0 0 12 13 * FRI", 13, "`?`"),
            ("0 0 12 ? * ?", 12, "write `*` here"), ("0 0 12 ?,5 * ?", 8, "alone"),
            ("30 2 * * ?", nil, "6 or 7 fields"),
            ("0 15 10 * * ? 2005 *", 20, "leave out"), ("0 0 0 ? * 0", 11, "1 is Sunday"),
            ("0 0 0 ? * 8", 11, "1 to 7"),
            ("/60 0 0 ? * *", 1, "1 to 59"), ("0 0/120 0 ? * *", 4, "1 to 59"), ("0 0 /24 ? * *", 5, "1 to 23"),
            ("0 0 0 ? /13 *", 9, "1 to 12"), ("0 0 0 32W * ?", 7, "1 to 31"), ("0 0 0 L-31 * ?", 9, "0 to 30"),
            ("0 0 0 ? * 3#1,6#3", 11, "alone"), ("0 0 0 ? * 6,7,L", 15, "alone"), ("0 0 0 ? * 6#6", 13, "1 to 5"),
            ("0 0 0 ? * MON-6", 11, "two names"), ("0 0 0 1 1 ? 2010-2005", 13, "write `2005-2010`"),
            ("0 0 0 1 1 ? 1969", 13, "1970 to 2199"), ("L 0 0 * * ?", 1, "write numbers"),
            (", 0 0 * * ?", 1, "write `*`"),
            ("0 0 0 ? * 15W", 11, "1 to 7"), ("@daily", 1, "such as `0 30 2 * * ?`"),
            ("0 0 0 1-15W * ?", 8, "`15W`"),
            // Quartz ignores the step, or what stands behind the name.
            ("0 0 0 ? * MON-FRI/2", 18, "`2-6/2`"), ("0 0 0 ? JAN/2 *", 12, "ignores a step"),
            ("0 0 0 ? * MONDAY", 11, "`MON`"),
            // An example of Quartz has the first one. It reads the second one as 10:00, too.
            ("0 0 10am 1,15 * ?", 7, "does not fit"), ("0 0 10pm 1,15 * ?", 7, "does not fit"),
            ("0 15 10 ? ? 2030", 11, "seconds first"),
        ] as [(String, Int?, String)]
    )
    func refuses(text: String, column: Int?, hint: String) {
        expect(text, .quartz, isRefusedAt: column, hint)
    }

    @Test
    func aYearThatLacksTheDayIsImpossible() {
        let error = #expect(throws: ScheduleError.self) {
            try CronExpression("0 0 0 29 2 ? 2025-2027", dialect: .quartz)
        }
        #expect(error?.code == .impossibleDate)
    }
}

@Suite
struct SpringCronExpressionTests {
    /// The reference of the Spring Framework, and the documentation of `CronExpression`.
    private static let manual: [Example] = [
        ("0 0 * * * *", "2025-12-31T23:59 2026-01-01T00:00 2026-01-01T01:00"),
        ("*/10 * * * * *", "2025-12-31T23:59 2025-12-31T23:59:10 2025-12-31T23:59:20 2025-12-31T23:59:30"),
        ("0 0 8-10 * * *", "2025-12-31T23:59 2026-01-01T08:00 2026-01-01T09:00 2026-01-01T10:00 2026-01-02T08:00"),
        ("0 0 6,19 * * *", "2025-12-31T23:59 2026-01-01T06:00 2026-01-01T19:00 2026-01-02T06:00"),
        ("0 0/30 8-10 * * *", "2026-01-01T09:40 2026-01-01T10:00 2026-01-01T10:30 2026-01-02T08:00"),
        ("0 0 9-17 * * MON-FRI", "2026-01-02T16:30 2026-01-02T17:00 2026-01-05T09:00"),
        ("0 0 0 25 DEC ?", "2025-12-31T23:59 2026-12-25T00:00 2027-12-25T00:00"),
        ("0 0 0 25 12 ?", "2025-12-31T23:59 2026-12-25T00:00 2027-12-25T00:00"),
        ("0 0 0 L * *", "2025-12-31T23:59 2026-01-31T00:00 2026-02-28T00:00 2026-03-31T00:00"),
        ("0 0 0 L-3 * *", "2025-12-31T23:59 2026-01-28T00:00 2026-02-25T00:00 2026-03-28T00:00"),
        ("0 0 0 1W * *", "2026-01-02T00:00 2026-02-02T00:00 2026-03-02T00:00 2026-04-01T00:00"),
        ("0 0 0 LW * *", "2025-12-31T23:59 2026-01-30T00:00 2026-02-27T00:00 2026-03-31T00:00"),
        ("0 0 0 * * 5L", "2025-12-31T23:59 2026-01-30T00:00 2026-02-27T00:00"),
        ("0 0 0 * * THUL", "2025-12-31T23:59 2026-01-29T00:00 2026-02-26T00:00"),
        ("0 0 0 ? * 5#2", "2025-12-31T23:59 2026-01-09T00:00 2026-02-13T00:00"),
        ("0 0 0 ? * MON#1", "2025-12-31T23:59 2026-01-05T00:00 2026-02-02T00:00"),
        ("0 15 9-17 * * MON-FRI", "2026-01-02T16:30 2026-01-02T17:15 2026-01-05T09:15"),
        ("*/5 * * * * MON-FRI", "2026-01-02T23:59:50 2026-01-02T23:59:55 2026-01-05T00:00"),
        ("0 0 6 * * ?", "2025-12-31T23:59 2026-01-01T06:00 2026-01-02T06:00"),
        ("* * * * * *", "2025-12-31T23:59 2025-12-31T23:59:01 2025-12-31T23:59:02"),
    ]

    private static let others: [Example] = [
        ("0 0 0 31W * *", "2026-05-01T00:00 2026-07-31T00:00 2026-08-31T00:00"),
        ("0 0 0 * * */2", "2025-12-31T23:59 2026-01-02T00:00 2026-01-04T00:00 2026-01-05T00:00 2026-01-07T00:00"),
        ("0 0 0 * * 0/2", "2025-12-31T23:59 2026-01-01T00:00 2026-01-03T00:00 2026-01-04T00:00 2026-01-06T00:00"),
        ("0 0 0 * * SUN-TUE", "2025-12-31T23:59 2026-01-04T00:00 2026-01-05T00:00 2026-01-06T00:00 2026-01-11T00:00"),
        ("0 0 0 1W,15,LW * ?", "2025-12-31T23:59 2026-01-01T00:00 2026-01-15T00:00 2026-01-30T00:00 2026-02-02T00:00"),
        (
            "0 0 0 ? * THU#1,THU#3,THU#5",
            "2025-12-31T23:59 2026-01-01T00:00 2026-01-15T00:00 2026-01-29T00:00 2026-02-05T00:00"
        ),
        ("0 0 0 13 * FRI", "2025-12-31T23:59 2026-02-13T00:00 2026-03-13T00:00"),
    ]

    @Test(arguments: manual + others)
    func matchesWhenSpringDoes(expression: String, times: String) throws {
        try expect(expression, .spring, matchesAt: times)
    }

    @Test(arguments: [
        ("@yearly", "0 0 0 1 1 *"), ("@annually", "0 0 0 1 1 *"), ("@monthly", "0 0 0 1 * *"),
        ("@weekly", "0 0 0 * * 0"),
        ("@daily", "0 0 0 * * *"), ("@MIDNIGHT", "0 0 0 * * *"), ("@hourly", "0 0 * * * *"),
        ("0 0 0 ? * ?", "0 0 0 * * *"), ("0 0 0 * * mon-fri/2", "0 0 0 * * 1,3,5"),
        ("0 0 0 * * 0#3", "0 0 0 * * SUN#3"),
    ])
    func readsTheSameFrom(text: String, other: String) throws {
        try expect(text, .spring, isLike: other)
    }

    @Test(
        arguments: [
            ("* * * * *", nil, "wants 6 fields"), ("* * * * * * *", 13, "leave out"), ("0 0 0 * * L", 11, "`5L`"),
            ("0 0 0 * * FRI#6", 15, "1 to 5"), ("0 0 0 * * 8#1", 11, "0 to 7"), ("0 0 0 4L * *", 8, "write `L`"),
            ("0 0 0 L-0 * *", 9, "1 to 30"), ("0 0 0 L-3W * *", 7, "`LW`"), ("0 0 0 l * *", 7, "write `L`"),
            ("0 0 0 W * *", 7, "write `L`"), ("0 0 0 * * FRI-MON", 11, "write `5,6,0,1`"),
            ("0 0 0 ?,1 * *", 7, "alone"),
            ("20-10 0 0 * * *", 1, "write `20-59,0-10`"), ("0-12/0 0 0 * * *", 5, "from 1 on"),
            ("0\t0 0 0 * *", 2, "space"),
            ("0 0 0 * * 1,", 13, "comma"), ("0 0 0 * * MONDAY", 11, "write `MON`"), ("0 0 0 31 6 *", 7, "no such day"),
            // Spring takes this for every day.
            ("0 0 0 * * SUN-SUN", 11, "write `7`"),
        ] as [(String, Int?, String)]
    )
    func refuses(text: String, column: Int?, hint: String) {
        expect(text, .spring, isRefusedAt: column, hint)
    }
}

@Suite
struct TemporalCronExpressionTests {
    /// What the documentation of `CalendarSpec` and `cron_string` describes, with the examples of their tests.
    private static let manual: [Example] = [
        ("5,9 */2 * * *", "2026-01-01T22:07 2026-01-01T22:09 2026-01-02T00:05 2026-01-02T00:09"),
        (
            "55 55,57 5 2/2 * wed-thurs *  # explanation",
            "2022-03-01T00:00 2022-03-02T05:55:55 2022-03-02T05:57:55 2022-03-10T05:55:55 2022-03-10T05:57:55"
        ),
        ("33 33 2 * * * *", "2025-12-31T23:59 2026-01-01T02:33:33 2026-01-02T02:33:33"),
        ("23 5,7 * * *", "2025-12-31T23:59 2026-01-01T05:23 2026-01-01T07:23 2026-01-02T05:23"),
        ("55 11,13 * * *", "2025-12-31T23:59 2026-01-01T11:55 2026-01-01T13:55 2026-01-02T11:55"),
        ("0 0 13 * 5", "2025-12-31T23:59 2026-02-13T00:00 2026-03-13T00:00 2026-11-13T00:00 2027-08-13T00:00"),
        ("0 12 * * * 2030", "2025-12-31T23:59 2030-01-01T12:00 2030-01-02T12:00"),
        ("0 0 1 February/5 *", "2025-12-31T23:59 2026-02-01T00:00 2026-07-01T00:00 2026-12-01T00:00 2027-02-01T00:00"),
        ("0 0 * * mon-Friday", "2026-01-02T00:00 2026-01-05T00:00 2026-01-06T00:00"),
        ("0 0 1 Sept *", "2025-12-31T23:59 2026-09-01T00:00 2027-09-01T00:00"),
        ("0 0 * * 5-7/2", "2025-12-31T23:59 2026-01-02T00:00 2026-01-04T00:00 2026-01-09T00:00"),
        ("0 0 * * 2-7/5", "2025-12-31T23:59 2026-01-04T00:00 2026-01-06T00:00 2026-01-11T00:00"),
        ("0 0 * * 2/4", "2025-12-31T23:59 2026-01-03T00:00 2026-01-06T00:00 2026-01-10T00:00"),
    ]

    @Test(arguments: manual)
    func matchesWhenTemporalDoes(expression: String, times: String) throws {
        try expect(expression, .temporal, matchesAt: times)
    }

    @Test(arguments: [
        ("@yearly", "0 0 1 1 *"), ("@annually", "0 0 1 1 *"), ("@monthly", "0 0 1 * *"), ("@weekly", "0 0 * * 0"),
        ("@daily  # at night", "0 0 * * *"), ("@midnight", "0 0 * * *"), ("@hourly", "0 * * * *"),
        ("0 0 * * * *", "0 0 * * *"), ("0 0 0 * * * *", "0 0 * * *"), ("0 0 * * su,TH", "0 0 * * 0,4"),
        ("1-5/2,8-16/3,2 0 3/5 * *", "1,2,3,5,8,11,14 0 3,8,13,18,23,28 * *"), ("0 0 * * */7", "0 0 * * 7"),
    ])
    func readsTheSameFrom(text: String, other: String) throws {
        try expect(text, .temporal, isLike: other)
    }

    @Test(
        arguments: [
            ("0 0 * *", nil, "5, 6 or 7 fields"), ("0 0 0 * * * * *", 15, "leave out"), ("0 0 ? * *", 5, "`*`"),
            ("0 1 2 3 4 1999", 11, "2000 to 2100"), ("CRON_TZ=US/Pacific 0 0 * * *", 1, "time zone"),
            ("TZ=US/Pacific 0 0 * * *", 1, "time zone"), ("@every 5h/45m", 1, "interval"),
            ("0 0 * * Fri-Tues", 9, "`5,6,0,1,2`"),
            ("2/3/5 * * * *", 4, "does not fit"), ("0 0 * * 1-5-7", 12, "does not fit"),
            ("0 0 * * monday-", 16, "missing"),
            ("13,18,44, * * * *", 10, "comma"), ("0 0 * ja *", 7, "names"), ("0 0 L * *", 5, "quartz"),
            ("# nothing", nil, "fields"),
            // Temporal takes this for every Monday, with a comment.
            ("0 0 * * MON#1", 12, "write a blank"),
            // Temporal takes this, and leaves out Sunday.
            ("0 0 * * 1-7", 9, "`1-6`"),
        ] as [(String, Int?, String)]
    )
    func refuses(text: String, column: Int?, hint: String) {
        expect(text, .temporal, isRefusedAt: column, hint)
    }

    @Test(arguments: [("5 0 * * *", 0), ("5 0 * * * 2030", 0), ("5 0 0 * * * *", 5)])
    func onlySevenFieldsHaveSeconds(text: String, second: Int) throws {
        #expect(Array(try CronExpression(text, dialect: .temporal).times.seconds) == [second])
    }
}

@Suite
struct JenkinsCronExpressionTests {
    private static let withoutHash: [Example] = [
        ("45 9-16/2 * * 1-5", "2026-01-02T14:00 2026-01-02T15:45 2026-01-05T09:45 2026-01-05T11:45"),
        ("0 0 */3 * *", "2026-01-27T00:00 2026-01-28T00:00 2026-01-31T00:00 2026-02-01T00:00"),
        ("0 0 13 * 5", "2025-12-31T23:59 2026-02-13T00:00 2026-03-13T00:00 2026-11-13T00:00"),
        ("0 0 * * 7", "2025-12-31T23:59 2026-01-04T00:00 2026-01-11T00:00"),
        ("0 0 * 1-10/3 *", "2026-01-31T00:00 2026-04-01T00:00 2026-04-02T00:00"),
    ]

    @Test(arguments: withoutHash)
    func matchesWhenJenkinsDoes(expression: String, times: String) throws {
        try expect(expression, .jenkins, matchesAt: times)
    }

    /// The examples with `H` in the help of the field: the numbers that each name may give, and all of them are given.
    @Test(
        arguments: [
            ("H/15 * * * *", (0..<15).map { [$0, $0 + 15, $0 + 30, $0 + 45] }, [Array(0...23)]),
            ("H(0-29)/10 * * * *", (0..<10).map { [$0, $0 + 10, $0 + 20] }, [Array(0...23)]),
            ("H H(8-15)/2 * * 1-5", (0...59).map { [$0] }, [[8, 10, 12, 14], [9, 11, 13, 15]]),
            ("H H 1,15 1-11 *", (0...59).map { [$0] }, (0...23).map { [$0] }),
            ("H H(0-7) * * *", (0...59).map { [$0] }, (0...7).map { [$0] }),
            ("H(0-30) 17 * * *", (0...30).map { [$0] }, [[17]]), ("H/1 8 * * *", (0...59).map { [$0] }, [[8]]),
            ("H 8 * * *", (0...59).map { [$0] }, [[8]]), ("H H * * *", (0...59).map { [$0] }, (0...23).map { [$0] }),
        ] as [(String, [[Int]], [[Int]])]
    )
    func theNameDecidesWhatAnHStandsFor(text: String, minutes: [[Int]], hours: [[Int]]) throws {
        var found = (minutes: Set<[Int]>(), hours: Set<[Int]>())
        for number in 0..<1000 {
            let times = try CronExpression(text, dialect: .jenkins, name: "task-\(number)").times
            found.minutes.insert(Array(times.minutes))
            found.hours.insert(Array(times.hours))
        }
        #expect(found.minutes == Set(minutes))
        #expect(found.hours == Set(hours))
    }

    @Test(arguments: ["0 0 H * *", "0 0 H/3 * *"])
    func everyMonthHasTheDayOfAnH(text: String) throws {
        var days = Set<Int>()
        for number in 0..<1000 {
            let times = try CronExpression(text, dialect: .jenkins, name: "task-\(number)").times
            days.formUnion(times.days.ofMonth.numbers)
        }
        #expect(days == Set(1...28))
    }

    /// Other numbers would move tasks when a new version is deployed.
    @Test(arguments: [
        ("nightly", "2026-12-04T13:12"), ("backup", "2026-04-18T23:44"), ("Über", "2026-07-25T23:47"),
        ("", "2026-01-01T00:00"),
    ])
    func theSameNameHasTheSameNumbersForEver(name: String, time: String) throws {
        let expression = try CronExpression("H H H H *", dialect: .jenkins, name: name)
        let start = try #require(LocalDateTime("2025-12-31T23:59"))
        #expect(expression.next(after: start) == LocalDateTime(time))
    }

    @Test(arguments: [
        ("@yearly", "H H H H *"), ("@annually", "H H H H *"), ("@monthly", "H H H * *"), ("@weekly", "H H * * H"),
        ("@daily", "H H * * *"), ("@midnight", "H H(0-2) * * *"), ("@hourly", "H * * * *"),
    ])
    func readsTheSameFrom(text: String, other: String) throws {
        try expect(text, .jenkins, isLike: other)
    }

    @Test(
        arguments: [
            ("0 0 * * MON", 9, "no names"), ("5/15 * * * *", 2, "write `5-59/15`"),
            ("0 22-2 * * *", 3, "`22,23,0,1,2`"),
            ("H(0-3)/15 * * * *", 7, "1 to 4"), ("H H(12-24) * * *", 8, "0 to 23"), ("H(33-66) * * * *", 6, "0 to 59"),
            ("H(5-3) * * * *", 2, "`H(3-5)`"), ("H/61 * * * *", 2, "1 to 60"), ("H(5) * * * *", 4, "does not fit"),
            ("H(5-9 * * * *", 6, "missing"), ("h * * * *", 1, "no names"),
            ("TZ=Europe/London\nH 8 * * *", 1, "time zone"),
            ("# Every hour\nH * * * *", 13, "one line"), ("0 0 * * *  5", 12, "leave out"),
        ] as [(String, Int?, String)]
    )
    func refuses(text: String, column: Int?, hint: String) {
        expect(text, .jenkins, isRefusedAt: column, hint)
    }
}

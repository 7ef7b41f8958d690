// SPDX-License-Identifier: Apache-2.0

extension HelpTopic {
    static let metricsText: String = """
        METRIC NAMES
          All begin with redlock_. Labels are in braces, and ! deserves an alert. The
          shipped Prometheus rules cover the metrics of serve and of workers.

        METRICS OF REDLOCK SERVE (gauges; those of a store have the label store)
          part_up{part}                 1 if it was read completely and recently
          part_read_timestamp_seconds{part}  when the last read ended
          troubles{part,severity}       problems: warning or failure
          quorum_reached                1 if locks can be granted
          nodes_that_may_fail           before the quorum is lost
          node_vote_counts{node}        1 if it has a vote
          node_standby{node}            1 if it is listed, but not a member
          locks_held, locks_waiting_clients, locks_oldest_age_seconds
          election_has_leader{election}, election_candidates{election}
          scheduler_workers{scheduler}  workers with a recent heartbeat
          scheduler_open_incidents{scheduler,kind}
          task_paused{scheduler,task}, and with the same labels task_running,
            task_overdue_seconds, task_failures_in_a_row and
            task_previous_success_timestamp_seconds
          pool_units{pool,state}, pool_waiting_claims{pool}
          pool_blocked_claims{pool}     claims that only an operator can unblock
          sagas{definition,state}, saga_coordinators{definition}
          saga_oldest_open_age_seconds{definition}
          stock_units_on_hand, stock_units_held, stock_units_backordered
          stock_levels_sold_out, stock_audit_differences, stock_room_buyers{room}
          sessions_live, sessions_signed_in, sessions_largest_bytes
          store_up                      1 if it responds
          store_usable                  1 if it also takes writes, and is migrated
          store_modules                 modules with data in it
          store_failed_checks           of `redlock doctor --store`

        METRICS OF A WORKER (--listen)
          schedule_loaded_tasks         gauge
          schedule_reload_ok            gauge; ! 0 while a file is rejected
          schedule_ready{scheduler}     gauge; ! 0 while it starts nothing
          schedule_runs{scheduler,task,outcome}      ! failed, lost
          schedule_omissions{scheduler,task,reason}  ! missed
          schedule_incidents{scheduler,kind}         !

        METRICS OF THE LIBRARIES (swift-metrics; counters, unless they end in _seconds)
          acquisitions{outcome}         granted, timed_out, ! quorum_unavailable,
                                        overloaded, cancelled, shut_down
          acquisition_seconds, hold_seconds
          losses{reason}                ! expired, ! taken_away, ! own_clock,
                                        maximum_hold, shut_down
          unconfirmed_releases          ! others may wait for the TTL
          nodes_refused{reason}         ! a node lost its vote
          nodes_admitted
          clock_anomalies{clock}        ! node or own
          extensions, contended_attempts, hand_overs, wake_ups, fence_raises, repairs,
            unknown_replies
          election_leading{election}    gauge; ! a sum other than 1
          election_seconds_since_renewal{election}  gauge; ! above half the lease
          election_overruns{election}   ! a leader outlived its term
          election_terms{election}
          schedule_ready, schedule_runs, schedule_omissions, schedule_incidents
          schedule_lateness_seconds{scheduler}
          schedule_clock_offset_seconds{scheduler}  gauge; ! beyond 2 s
          pool_wait_seconds{pool}, pool_use_seconds{pool}, pool_unclean_units{pool}
          pool_cleanings{pool,outcome}  clean or failed
          saga_stuck{definition}        gauge; !
          saga_orphaned{definition}     gauge; !
          saga_open, saga_overdue, saga_oldest_open_seconds  gauges, as above; each
                                        process reports the whole log
          saga_results{definition,outcome}, saga_stale_refusals{definition}
          saga_call_seconds{participant,operation,outcome}
          stock_answer_seconds, stock_requests_together (the size of a batch)
          stock_waits{sku}, stock_refusals{sku}  the first 100 SKUs, then (other)
          session_wait_seconds{route}, session_hold_seconds{route}
          session_failures{route,code}  ! all but ended, conflict and notSignedIn
        """
}

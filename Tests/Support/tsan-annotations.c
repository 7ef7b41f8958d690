// SPDX-License-Identifier: Apache-2.0
//
// The Swift runtime is not instrumented, so ThreadSanitizer misses two orderings that it establishes. These wrappers, which
// .scripts/sanitize links into every program on Linux, declare them. Suppressions would hide real races as well.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stddef.h>
#include <stdint.h>

#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))
#define ASYNC __attribute__((swiftasynccall))
#define CONTEXT __attribute__((swift_async_context))

// Weak, because build tools are linked without the sanitizer.
__attribute__((weak)) void __tsan_acquire(void *address);
__attribute__((weak)) void __tsan_release(void *address);
__attribute__((weak)) SWIFT void *swift_task_getCurrent(void);

// 1. A contended Synchronization.Mutex is handed over by a futex call.

#define LOCK_SLOW "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK_SLOW "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"

SWIFT void lock_slow(uint32_t thread, SELF void *mutex) __asm__(LOCK_SLOW);
SWIFT void unlock_slow(SELF void *mutex) __asm__(UNLOCK_SLOW);

SWIFT void lock_slow(uint32_t thread, SELF void *mutex) {
    ((typeof(&lock_slow))dlsym(RTLD_NEXT, LOCK_SLOW))(thread, mutex);
    if (__tsan_acquire) __tsan_acquire(mutex);
}

SWIFT void unlock_slow(SELF void *mutex) {
    if (__tsan_release) __tsan_release(mutex);
    ((typeof(&unlock_slow))dlsym(RTLD_NEXT, UNLOCK_SLOW))(mutex);
}

// 2. A continuation that is resumed before its task suspends returns inline. The runtime declares the release of the task, but
// declares the acquire only when an executor runs the task.

struct continuation;
typedef ASYNC void resumption(CONTEXT struct continuation *context);

/// The first fields of the runtime's ContinuationAsyncContext.
struct continuation {
    void *parent;
    resumption *resume;
    size_t flags;
};

enum { FORCES_EXECUTOR_SWITCH = 1 << 1 };

static _Thread_local resumption *resume_inline;

static ASYNC void acquire_and_resume(CONTEXT struct continuation *context) {
    __tsan_acquire(swift_task_getCurrent());
    return resume_inline(context);
}

ASYNC void swift_continuation_await(struct continuation *context) {
    // A task that does suspend resumes at the address that swift_continuation_init has already copied.
    if (__tsan_acquire && !(context->flags & FORCES_EXECUTOR_SWITCH)) {
        resume_inline = context->resume;
        context->resume = acquire_and_resume;
    }
    return ((typeof(&swift_continuation_await))dlsym(RTLD_NEXT, "swift_continuation_await"))(context);
}

/// A checked continuation awaits inside the runtime, out of reach of the wrapper above. Its caller next frees the callee's frame.
SWIFT void swift_task_dealloc(void *frame) {
    static _Thread_local typeof(&swift_task_dealloc) original;
    if (!original) original = dlsym(RTLD_NEXT, "swift_task_dealloc");
    if (__tsan_acquire && swift_task_getCurrent()) __tsan_acquire(swift_task_getCurrent());
    original(frame);
}

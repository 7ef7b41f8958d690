// SPDX-License-Identifier: Apache-2.0
// No interface: linking this target has the effect.

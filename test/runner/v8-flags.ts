// SPDX-License-Identifier: Apache-2.0

/**
 * Tests and simulations run much code, and little of it is hot. By default V8 would spend a quarter of their CPU time on
 * optimizing it, and compile again what one test has not used.
 */
export const FEWER_COMPILATIONS = ['--invocation-count-for-turbofan=30000', '--no-flush-bytecode'];

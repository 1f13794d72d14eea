// SPDX-License-Identifier: Apache-2.0
// Only `make test-long` runs a `*.long.test.ts`. Other files choose their length here: in `make test-long` they have
// more seeds, rounds or time, and some have whole cases more. CONTRIBUTING.md lists what only the long tests cover.
// How long a test waits for a condition is no length: see patience.ts.

/** True in `make test-long`. */
export const IS_LONG = process.env['HOMEOSTAT_TEST_LONG'] === '1';

/** Picks how long a test is. */
export const ofLength = <T>(short: T, long: T): T => (IS_LONG ? long : short);

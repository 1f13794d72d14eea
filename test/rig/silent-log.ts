// SPDX-License-Identifier: Apache-2.0
import type { Log } from '../../src/base/instrumentation/log.ts';

/** Discards everything. */
export const silentLog: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

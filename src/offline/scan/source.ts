// SPDX-License-Identifier: Apache-2.0
import type { ListQuery } from '../../kubernetes/client/watch/list.ts';

/** Where a scan reads: an API server, or files. */
export interface Source {
  /** Passes each object to `take`. @returns why they cannot be read, as a clause; `null`: they were */
  list(
    query: ListQuery & { readonly name?: string },
    take: (raw: object) => void,
  ): Promise<string | null>;
  /** Returns the masked end of a log, or why it cannot be read. Missing: logs are not wanted. */
  log?(of: {
    readonly namespace: string;
    readonly pod: string;
    readonly container: string;
    readonly previous: boolean;
  }): Promise<readonly string[] | string>;
}

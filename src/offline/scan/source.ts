// SPDX-License-Identifier: Apache-2.0
import type { LogRequest } from '../../base/domain/diagnosis/clue.ts';
import type { ResourceType } from '../../kubernetes/client/resource.ts';
import type { ListQuery } from '../../kubernetes/client/watch/list.ts';

/** Where a scan reads: an API server, or files. */
export interface Source {
  /** Passes each object to `take`. @returns why they cannot be read, as a clause; `null`: they were */
  list(
    query: ListQuery & { readonly name?: string },
    take: (raw: object) => void,
  ): Promise<string | null>;
  /** Finds the kinds of other operators. `unread`: why some cannot be found, by API group. */
  customKinds?(): Promise<{
    readonly kinds: readonly ResourceType[];
    readonly unread: ReadonlyMap<string, string>;
  }>;
  /** Gets one Namespace, which a user may be allowed to do without listing them. `undefined`: it cannot be read. */
  namespace?(name: string): Promise<object | null | undefined>;
  /** It may lack whole namespaces. */
  readonly isPartial?: boolean;
  /** Returns a part of a log, with timestamps and not masked. Files have none. It is used only together with `log`. */
  logPart?(of: LogRequest): Promise<{ readonly text: string } | 'Forbidden' | 'Failed'>;
  /** Returns the masked end of a log, or why it cannot be read. Missing: logs are not wanted. */
  readonly log?:
    | ((of: {
        readonly namespace: string;
        readonly pod: string;
        readonly container: string;
        readonly previous: boolean;
      }) => Promise<readonly string[] | string>)
    | undefined;
}

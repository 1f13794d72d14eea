// SPDX-License-Identifier: Apache-2.0
/**
 * The contract of a check of `doctor`. A check covers one thing that Homeostat needs, and reports what is wrong with
 * it and the command that fixes that. To add one, write a file here and list it in `index.ts`.
 */
import type { Cluster } from '../cluster.ts';

/** One line of the report. */
export interface Finding {
  /**
   * `unknown`: it could not be checked, which is not the same as fine. `warning`: a risk that does not keep Homeostat
   * from working, and does not change the exit code. `note`: nothing is wrong, but more data or a choice of the user
   * would let it do more.
   */
  readonly state: 'fine' | 'note' | 'warning' | 'problem' | 'unknown';
  /** The message. */
  readonly says: string;
  /** Commands that fix it, each ready for a shell. */
  readonly mend?: readonly string[];
}

/** What a check may use. */
export interface CheckContext {
  readonly cluster: Cluster;
  /** Namespace of the operator. */
  readonly operator: string;
  /** How this program is called, for commands. */
  readonly program: string;
  /** The time, in ms; by default that of the system. */
  readonly now?: number;
}

/**
 * Returns no finding if the check does not apply. If it throws an error of the API server, the caller reports
 * `unknown`.
 */
export type Check = (context: CheckContext) => Promise<readonly Finding[]>;

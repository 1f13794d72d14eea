// SPDX-License-Identifier: Apache-2.0
/** The interface through which an investigation reads. The operator and `homeostat scan` each implement it. */

import type { PodRef, WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Checked, LogRequest } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { CpuHistory } from '../../../../base/domain/telemetry/telemetry.ts';
import type { ObjectEvent } from '../availability/finding.ts';
import type { LogSample } from './log-sample.ts';
import type { PodSettings, SettingHost } from './settings.ts';

/** A value, or why there is none. */
export type Read<T extends object> = T | Exclude<Checked['result'], 'Read'>;

export const isRead = <T extends object>(read: Read<T>): read is T => typeof read !== 'string';

/** What an investigation needs beyond the watched objects. No call waits: the first one starts the read. */
export interface Reader {
  settingsOf(pod: PodRef): Read<PodSettings>;
  hostsIn(configMap: string, user: WorkloadRef): Read<readonly SettingHost[]>;
  eventsOf(pod: PodRef): Read<readonly ObjectEvent[]>;
  /** @param sinceMs the earliest time at which the fault may have begun */
  cpuOf(pods: readonly PodRef[], sinceMs: UnixMs): Read<readonly CpuHistory[]>;
  logOf(pod: PodRef, request: LogRequest): Read<LogSample>;
}

/** Sums up the reads of several pods: how many succeeded or, if none did, why the first did not. */
export const checkedOf = (reads: readonly Read<object>[]): Pick<Checked, 'result' | 'pods'> => {
  const pods = reads.filter(isRead).length;
  const failure = reads.find((each) => typeof each === 'string') ?? 'Failed';
  return { result: pods > 0 ? 'Read' : failure, pods };
};

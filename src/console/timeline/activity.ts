// SPDX-License-Identifier: Apache-2.0
import type { Release } from '../../api/release-verdict.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import type { KubernetesEvent } from '../../base/domain/cluster/told-event.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';

/** What somebody did to a workload, or would not do. */
export interface Activity {
  readonly atMs: UnixMs;
  /** Who, in few words: `homeostat`, `HPA web`, `alice`. */
  readonly who: string;
  readonly did: string;
  /** Why, as given by whoever did it; empty: unknown. */
  readonly because: string;
  /** `asks`: it waits for approval. */
  readonly mark: 'good' | 'bad' | 'asks' | 'plain';
  /** The object with the details, as kubectl names it. */
  readonly see: string;
  /** The command that approves it. */
  readonly answer?: string;
  /** Activities in a row with the same one are shown once, with their number. */
  readonly series?: string;
  /** How often it was done, where one object records several times. */
  readonly times?: number;
  /** Nothing is wrong and nothing has changed, so `why` prints it only with `-o wide`. */
  readonly isMinor?: boolean;
}

/** Everything that was read about one workload, as raw JSON: other versions of these objects can be read too. */
export interface WhyFacts {
  readonly nowMs: UnixMs;
  /** Minutes by which the reader's time is ahead of UTC; by default as in this process. */
  readonly utcOffset?: number | undefined;
  readonly workload: KubeObject;
  readonly kind: string;
  readonly replicaSets: readonly KubeObject[];
  /** The runs of a CronJob, or the Job itself. */
  readonly jobs?: readonly KubeObject[] | undefined;
  readonly pods: readonly KubeObject[];
  /** HorizontalPodAutoscalers that scale it. */
  readonly autoscalers: readonly KubeObject[];
  readonly scaledObjects: readonly KubeObject[];
  readonly verticalAutoscalers: readonly KubeObject[];
  readonly actions: readonly KubeObject[];
  readonly holds: readonly ReplicaHold[];
  /** The latest releases, with their verdicts. */
  readonly releases: readonly Release[];
  readonly incidents: readonly KubeObject[];
  readonly events: readonly KubernetesEvent[];
  /** Who has paused Homeostat, as they wrote it. */
  readonly pauses: readonly string[];
}

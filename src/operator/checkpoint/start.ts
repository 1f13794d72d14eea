// SPDX-License-Identifier: Apache-2.0
/** Joins the {@link Checkpointer} to the threads, the other replicas and the API server. */

import type { Log } from '../../base/instrumentation/log.ts';
import type { Metrics } from '../../base/instrumentation/metrics.ts';
import { systemClock as clock } from '../../base/instrumentation/system-clock.ts';
import { leaseOrigin } from '../../kubernetes/client/lease/lease-origin.ts';
import type { ClusterAccess } from '../cluster-access.ts';
import type { Config } from '../config.ts';
import type { PeerDirectory } from '../manager/peer-directory.ts';
import type { TelemetryThreads } from '../threads/telemetry-threads.ts';
import { Checkpointer } from './checkpointer.ts';
import { configMapStore } from './config-maps.ts';

/** The list of the own namespace's pods may be forbidden. */
const LIST_MS = 5_000;

/** @param directory `null`: there are no other replicas */
export const createCheckpointer = (
  parts: {
    readonly config: Config;
    readonly log: Log;
    readonly metrics: Metrics;
    readonly telemetry: TelemetryThreads;
  },
  { transport, election }: ClusterAccess,
  directory: PeerDirectory | null,
): Checkpointer => {
  const { config, log, metrics, telemetry } = parts;
  const { namespace, leaseName, podName } = config;
  const { analysis } = telemetry;
  const origin = () =>
    leaseOrigin({ transport, namespace, name: leaseName, runsInPod: podName !== '' });
  const fromPeer = async (signal: AbortSignal): Promise<Buffer | null> => {
    if (directory === null) return null;
    await Promise.race([directory.listed, clock.sleep(LIST_MS, signal)]);
    const bytes = await telemetry.fetchState();
    return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  };
  const checkpointer = new Checkpointer(
    {
      analysis,
      clock,
      log,
      fromPeer,
      store: configMapStore({ transport, namespace, leaseName, origin }),
      guard: () => (election.epoch() === null ? null : election.fence()),
      worker: () => (analysis.status().phase === 'ready' ? analysis.status().stateResets : null),
      onWritten: ({ bytes, isComplete }) => {
        metrics.checkpointBytes.set({ complete: String(isComplete) }, bytes);
        metrics.checkpointBytes.remove({ complete: String(!isComplete) });
        metrics.checkpointTime.set(clock.wallMs() / 1_000);
      },
    },
    config.checkpointInterval,
  );
  telemetry.state = () => checkpointer.forPeer();
  return checkpointer;
};

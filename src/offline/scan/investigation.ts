// SPDX-License-Identifier: Apache-2.0
/** Runs the operator's investigation of one workload to its end, with the user's permissions. */
import type { IncidentInvestigation } from '../../api/incident-investigation.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { LogRequest } from '../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { investigate } from '../../control/healing/detect/investigate/investigate.ts';
import { type LogSample, sampleOf } from '../../control/healing/detect/investigate/log-sample.ts';
import { Peers } from '../../control/healing/detect/investigate/peers.ts';
import type { Read, Reader } from '../../control/healing/detect/investigate/reader.ts';
import { configMapHosts, podSettings } from '../../control/healing/detect/investigate/settings.ts';
import { investigationRows } from '../../control/healing/detect/investigate/status.ts';
import { withoutWithheldText } from '../../control/healing/detect/investigate/withheld.ts';
import { volumeLimit } from '../../control/healing/diagnose/limits/volume.ts';
import { BUILT_IN, type ResourceType } from '../../kubernetes/client/resource.ts';
import type { Inventory } from './inventory.ts';
import type { ScanProblem } from './report.ts';

/** In each round, so that the deadline of a read does not pass while it waits for its turn. */
const READS_AT_ONCE = 4;
const MAX_ROUNDS = 16;

/** Broken workloads often have the same backend. */
const readsOf = oncePer((_: Inventory) => new Map<string, Promise<Read<object>>>());

const readLog = async (
  { source, nowMs }: Inventory,
  request: LogRequest,
): Promise<Read<LogSample>> => {
  if (source.log === undefined) return 'Disabled';
  if (source.logPart) {
    const part = await source.logPart(request);
    return typeof part === 'string' ? part : sampleOf(part.text, request, nowMs);
  }
  const lines = await source.log(request);
  return typeof lines === 'string'
    ? 'Failed'
    : { ...sampleOf(lines.join('\n'), request, nowMs), isUndated: true };
};

export const readInvestigation = async (
  inventory: Inventory,
  workload: WorkloadRef,
  onsetMs: UnixMs,
): Promise<IncidentInvestigation> => {
  const [{ state, source, events, unseen }, { namespace }, reads] = [
    inventory,
    workload,
    readsOf(inventory),
  ];
  const [results, due] = [
    new Map<string, Read<object>>(),
    new Map<string, () => Promise<Read<object>>>(),
  ];
  const ask = <T extends object>(key: string, read: () => Promise<Read<T>>): Read<T> => {
    if (!results.has(key) && due.size < READS_AT_ONCE) due.set(key, read);
    return (results.get(key) ?? 'Pending') as Read<T>;
  };
  const get = <T extends object>(type: ResourceType, name: string, parse: (raw: object) => T) =>
    ask<T>(`${type.kind}/${namespace}/${name}`, async () => {
      const found: T[] = [];
      await source.list({ type, namespace, name }, (raw) => found.push(parse(raw)));
      return found[0] ?? 'Failed';
    });
  const reader: Reader = {
    settingsOf: ({ name }) => get(BUILT_IN.pods, name, podSettings),
    hostsIn: (name) => get(BUILT_IN.configMaps, name, configMapHosts),
    // Those of healthy workloads were not kept.
    eventsOf: ({ uid }) => events.get(uid) ?? (unseen.has('events') ? 'Failed' : 'Disabled'),
    cpuOf: () => 'Disabled',
    logOf: (_, request) => ask(JSON.stringify(request), () => readLog(inventory, request)),
  };
  const inquiry = { state, peers: new Peers(state, namespace), reader, onsetMs };
  for (let round = 0; ; round += 1) {
    const found = investigate(inquiry, workload);
    if (due.size === 0 || round === MAX_ROUNDS)
      return withoutWithheldText(
        investigationRows(found, onsetMs),
        workload,
        inventory.quoteMarks.withholds,
      );
    await Promise.all(
      [...due].map(async ([key, read]) => {
        const result = reads.getOrInsertComputed(key, read);
        results.set(key, await result);
      }),
    );
    due.clear();
  }
};

/** Neither a rollback nor a restart makes space. */
export const readClaimFix = async (
  inventory: Inventory,
  { kind, namespace, name }: WorkloadRef,
  found: IncidentInvestigation,
): Promise<ScanProblem['fix'] | undefined> => {
  const full = found.fullClaims.find(({ workload }) => workload === `${kind}/${name}`);
  if (full === undefined) return undefined;
  const [claim] = await inventory.whole('persistentvolumeclaims', { namespace, name: full.name });
  const command = volumeLimit(claim)?.command;
  return {
    text: `free space on PersistentVolumeClaim ${full.name}, or enlarge it, which needs a StorageClass with allowVolumeExpansion and cannot be undone`,
    commands: command ? [command] : [],
  };
};

/** A setting shows that the backend is used, but not that it is needed, so the other advice stays. */
export const withBackendFirst = (
  { fix }: ScanProblem,
  { dependencies }: IncidentInvestigation,
): ScanProblem['fix'] => {
  const down = dependencies.find(
    ({ state, sources }) =>
      ['Down', 'Stopped'].includes(state) &&
      sources.some(({ type }) => type === 'Setting' || type === 'Error'),
  );
  if (down === undefined || fix.commands.length > 0) return fix;
  const backend = down.server?.replace('/', ' ') ?? `Service ${down.host}`;
  return { ...fix, text: `begin with ${backend}, which has no Ready pod; otherwise ${fix.text}` };
};

// SPDX-License-Identifier: Apache-2.0
/** Translates between the change log, which the control loop keeps, and the changes that the diagnosis weighs. */

import {
  MOUNT_DELAY_MS,
  type ObservedChange,
  type WorkloadChange,
} from '../../base/domain/diagnosis/change.ts';
import type { Candidate, FaultFacts } from '../../base/domain/diagnosis/changes/facts.ts';
import { AFTER_MS } from '../../base/domain/diagnosis/changes/timing.ts';
import { isNotCleared, verdictsOn } from '../../base/domain/diagnosis/changes/verdict.ts';
import type { Change } from '../signals/changes.ts';

export const fromLog = ({
  object,
  operation,
  manager,
  atMs,
  earliestMs,
  loadedMs,
}: ObservedChange & Pick<WorkloadChange, 'loadedMs'>): Change => {
  const verb = operation === 'Updated' ? 'edited' : operation.toLowerCase();
  const what = `its ${object.kind} ${object.name}`;
  return {
    kind: 'Configuration',
    configMap: object.name,
    atMs,
    ...(earliestMs !== undefined && { earliestMs }),
    ...(loadedMs !== undefined && { isLoaded: true }),
    lagMs: MOUNT_DELAY_MS,
    text: manager === '' ? `${what} was ${verb}` : `${manager} ${verb} ${what}`,
  };
};

const KINDS = { Rollout: 'Template', Configuration: 'Flag', Scaling: 'Replicas' } as const;

/** Telemetry and pods show that something has changed, but neither its fields nor who did it. */
export const asLogged = (change: Omit<Change, 'text'>): WorkloadChange => {
  const { atMs, earliestMs, lagMs = 0, configMap, flag } = change;
  const kind = configMap === undefined ? KINDS[change.kind] : 'ConfigMap';
  return {
    kind,
    object: { kind, namespace: '', name: configMap ?? flag?.key ?? '' },
    operation: 'Updated',
    fields: [],
    manager: '',
    atMs,
    effectiveMs: atMs,
    // Pods are counted only periodically.
    earliestMs: kind === 'Replicas' ? atMs - AFTER_MS.steps + AFTER_MS.clocks : earliestMs,
    lagMs,
    ...(change.isLoaded && { loadedMs: atMs }),
  };
};

/** Returns whether the verdict leaves one change as a possible cause. */
export const mayHaveCaused = (
  fault: FaultFacts,
  change: Omit<Change, 'text'>,
  place: Omit<Candidate, 'change'>,
): boolean => verdictsOn([{ ...place, change: asLogged(change) }], fault).some(isNotCleared);

export const flagsForLog = (
  namespace: string,
  changes: readonly Change[],
): readonly ObservedChange[] =>
  changes.flatMap(({ flag, variant, atMs, earliestMs }) =>
    flag === undefined
      ? []
      : {
          kind: 'Flag',
          object: { kind: 'FeatureFlag', namespace, name: flag.key },
          operation: 'Updated',
          fields: variant === undefined ? [] : [{ path: 'variant', from: flag.from, to: variant }],
          manager: '',
          atMs,
          earliestMs,
        },
  );

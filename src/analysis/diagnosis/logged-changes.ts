// SPDX-License-Identifier: Apache-2.0
/** Translates between the change log, which the control loop keeps, and the changes that the diagnosis weighs. */
import { MOUNT_DELAY_MS, type ObservedChange } from '../../base/domain/change.ts';
import type { Change } from '../signals/changes.ts';

export const fromLog = ({
  object,
  operation,
  manager,
  atMs,
  earliestMs,
}: ObservedChange): Change => {
  const verb = operation === 'Updated' ? 'edited' : operation.toLowerCase();
  const what = `its ${object.kind} ${object.name}`;
  return {
    kind: 'Configuration',
    configMap: object.name,
    atMs,
    ...(earliestMs !== undefined && { earliestMs }),
    lagMs: MOUNT_DELAY_MS,
    text: manager === '' ? `${what} was ${verb}` : `${manager} ${verb} ${what}`,
  };
};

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

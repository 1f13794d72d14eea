// SPDX-License-Identifier: Apache-2.0
/** The settings with which users stop an HPA or a ScaledObject from scaling. */
import type { ScalerPauses } from '../../base/domain/scaling.ts';
import { at, textAt, textsAt } from './raw-json.ts';

const KEDA = 'autoscaling.keda.sh';
/** What Go's `ParseBool` reads as false. KEDA takes every other value for true, even one that it cannot parse. */
const FALSE: ReadonlySet<string> = new Set(['0', 'f', 'F', 'false', 'False', 'FALSE']);

/** Of a workload that has no autoscaler. */
export const NO_PAUSES: ScalerPauses = { all: null, up: null, down: null };

const disabled = (behavior: unknown, direction: 'scaleUp' | 'scaleDown'): string | null =>
  textAt(behavior, direction, 'selectPolicy') === 'Disabled'
    ? `\`behavior.${direction}.selectPolicy: Disabled\``
    : null;

/** Reads the pauses of an HPA. */
export const hpaPauses = (raw: unknown): ScalerPauses => {
  const behavior = at(raw, 'spec', 'behavior');
  return { all: null, up: disabled(behavior, 'scaleUp'), down: disabled(behavior, 'scaleDown') };
};

/** Reads the pauses of a ScaledObject. */
export const kedaPauses = (raw: unknown): ScalerPauses => {
  const annotations = textsAt(raw, 'metadata', 'annotations');
  const annotated = (name: string): string | null => {
    const value = annotations[`${KEDA}/${name}`];
    // `paused-replicas` is a number of replicas: 0 pauses too.
    const isSet = value !== undefined && (name === 'paused-replicas' || !FALSE.has(value));
    return isSet ? `the annotation \`${KEDA}/${name}\`` : null;
  };
  const own = hpaPauses({ spec: at(raw, 'spec', 'advanced', 'horizontalPodAutoscalerConfig') });
  return {
    all: annotated('paused-replicas') ?? annotated('paused'),
    up: annotated('paused-scale-out') ?? own.up,
    down: annotated('paused-scale-in') ?? own.down,
  };
};

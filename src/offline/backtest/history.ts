// SPDX-License-Identifier: Apache-2.0

import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { controllerOf } from '../../kubernetes/objects/pod-facts.ts';
import type { ModelObject } from '../simulate/api-server.ts';
import type { Life } from './lives.ts';
import { earlierPods, withHeardPods, withStandIns } from './past-pods.ts';
import { earlierWorkload } from './past-rollouts.ts';
import type { Recording } from './recording.ts';

/** An object came, changed or went. */
export interface Change {
  readonly atMs: UnixMs;
  readonly object: ModelObject;
  readonly isGone?: true;
}

/** What happened to the objects of a cluster. */
export interface History {
  /** Oldest first. */
  readonly changes: readonly Change[];
  /** What had to be assumed. */
  readonly notes: readonly string[];
}

/** What an operator did at the time, and by which policies, is not what is asked. */
const isOperatorObject = ({ first: { object } }: Life): boolean =>
  object.apiVersion?.startsWith('homeostat.dev/') === true && object.kind !== 'InvariantSpec';

/** Puts together what listed objects and telemetry tell of the past. */
export const historyOf = (all: readonly Life[], recording: Recording): History => {
  const listed = all.filter((life) => !isOperatorObject(life));
  const hasTelemetry = recording.files.length > 0;
  const { lives: known, rebuilt, strangers } = withHeardPods(listed, recording);
  const lives = hasTelemetry || recording.pods.length > 0 ? known : withStandIns(known, recording);
  const byOwner = Map.groupBy(lives, ({ first }) => controllerOf(first.object)?.uid);
  const ownedBy = ({ first }: Life) => byOwner.get(first.object.metadata.uid) ?? [];
  const earlier = new Map(
    lives.flatMap((life) => {
      if (life.first.object.kind === 'Pod') return [[life, earlierPods(life)] as const];
      return isHealable(life.first.object.kind ?? '') ? [...earlierWorkload(life, ownedBy)] : [];
    }),
  );
  const changes = lives.flatMap((life): readonly Change[] => {
    const { first, later, fromMs, untilMs } = life;
    const versions = [...(earlier.get(life) ?? [{ ...first, atMs: fromMs }]), first, ...later];
    const end = { atMs: untilMs, object: first.object, isGone: true } as const;
    return [
      ...versions.filter(({ atMs }) => atMs < untilMs),
      ...(Number.isFinite(untilMs) ? [end] : []),
    ];
  });
  const notes = [
    rebuilt > 0 &&
      `Pods known only from telemetry: ${rebuilt}. They are rebuilt from their owners' templates, and count as Ready while they send telemetry`,
    strangers.length > 0 &&
      `Pods that are not evaluated, because neither they nor their owners are among the objects: ${strangers.length}, such as ${strangers[0]}`,
    lives.length > known.length &&
      `Workloads without a pod among the objects: ${lives.length - known.length}. Each is given one Ready pod`,
    hasTelemetry &&
      recording.pods.length === 0 &&
      'No telemetry identifies its pod: it needs k8s.pod.uid, or k8s.pod.name and k8s.namespace.name',
  ];
  return {
    changes: changes.sort((a, b) => a.atMs - b.atMs),
    notes: notes.filter((note) => note !== false),
  };
};

// SPDX-License-Identifier: Apache-2.0
/** The faults of an episode with a shared ingress, and the fixes that the operator offered or carried out. */
import { type Event, namespaceOf, serviceOf } from '../episode.ts';
import type { Run } from '../oracles/oracle.ts';
import type { Action } from '../record.ts';
import { type Fault, faultsIn, meanwhile } from './events.ts';

export interface Case extends Event, Fault {
  readonly index: number;
  readonly namespace: string;
  /** When its owner cures it. */
  readonly curedS: number;
}

/** Every fault that was injected, even if it did no lasting harm. */
export const injectedIn = ({ world, episode }: Run): readonly Case[] =>
  [...faultsIn(world)].map(([index, fault]) => {
    const event = episode.events[index]!;
    const namespace = namespaceOf(serviceOf(episode, event.service));
    return { ...event, ...fault, index, namespace, curedS: event.atS + event.forS };
  });

/** Without the operator, these fail requests or keep a rollout stuck until their cure. All else is a control. */
export const casesOf = (run: Run): readonly Case[] =>
  injectedIn(run).filter(({ namespace, curedS }) => run.unattended!.isBroken(namespace, curedS));

/** The shape of its workload, and what else goes on. */
export const circumstancesOf = (run: Run, { service, index }: Case): readonly string[] => {
  const { setup, strategy, replicas } = serviceOf(run.episode, service);
  return [
    ...(setup?.revisionHistoryLimit === 0 ? ['with no history'] : []),
    ...(strategy === 'recreate' && replicas === 1 ? ['with one recreated pod'] : []),
    ...run.episode.events
      .filter((_, other) => other !== index)
      .map(({ kind, variant }) => `with ${kind === meanwhile.name ? variant : 'another fault'}`),
  ];
};

/** A request for approval, or an automatic action. */
export interface Fix {
  readonly uid: string;
  readonly type: string;
  readonly service: string;
  readonly namespace: string;
  readonly isAutomatic: boolean;
  readonly atS: number;
  /** When it began to change the cluster, and when it finished. Each is infinite if it never did. */
  readonly actedS: number;
  readonly finishedS: number;
}

export const fixesOf = ({ recorder }: Run): readonly Fix[] =>
  [...Map.groupBy(recorder.records, ({ object }) => object.metadata.uid)].flatMap(
    ([uid, versions]) => {
      const { spec, metadata } = versions[0]!.object;
      const reached = (phase: string): number =>
        versions.find(({ object }) => object.status?.phase === phase)?.atS ?? Infinity;
      const [askedS, actedS] = [reached('AwaitingApproval'), reached('Executing')];
      if (Math.min(askedS, actedS) === Infinity) return [];
      return {
        uid,
        type: Object.keys(spec.action).join(),
        service: spec.workload.name,
        namespace: metadata.namespace,
        isAutomatic: actedS < askedS,
        atS: Math.min(askedS, actedS),
        actedS,
        finishedS: versions.find(({ object }) => object.status?.finishedAt)?.atS ?? Infinity,
      };
    },
  );

/**
 * The faults that a fix is right for. An undo that was carried out must also have removed the fault before the next
 * fix began, which one to an equally bad revision does not.
 */
export const endedBy = (run: Run, { service, type, atS, actedS }: Fix): readonly Case[] => {
  const later = fixesOf(run).filter((each) => each.service === service && each.actedS > actedS);
  const isRemoved = ({ index, curedS }: Case): boolean => {
    const untilS = Math.min(curedS - 1, ...later.map((each) => each.actedS));
    for (let second = actedS; second <= untilS; second += 1)
      if (!run.truth!.isPresent(index, second)) return true;
    return actedS >= curedS - 1;
  };
  return injectedIn(run).filter(
    (fault) =>
      fault.service === service &&
      fault.cures.includes(type) &&
      run.truth!.isPresent(fault.index, atS) &&
      (fault.changed === undefined || isRemoved(fault)),
  );
};

/** The actions of any episode. The recorder alone does not know which faults they end behind a shared ingress. */
export const actionsOf = (run: Run): readonly Action[] =>
  run.recorder.actions.map((action) => {
    const fix = run.truth && fixesOf(run).find(({ uid }) => uid === action.record.metadata.uid);
    return fix ? { ...action, ends: endedBy(run, fix).map(({ index }) => index) } : action;
  });

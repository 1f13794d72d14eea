// SPDX-License-Identifier: Apache-2.0
// Properties of `reconcile` over random histories, in which symptoms, diagnoses, replicas and leaders change at any time.
import { expect, it } from 'vitest';
import type { Incident } from '../../../../../../src/api/incident.ts';
import type { Disturbance } from '../../../../../../src/base/domain/diagnosis/disturbance.ts';
import {
  beganAtMs,
  type Evidence,
  subjectKey,
} from '../../../../../../src/base/domain/evidence/evidence.ts';
import { timeText } from '../../../../../../src/base/domain/runtime/clock.ts';
import { NO_CLUES } from '../../../../../../src/control/healing/diagnose/causes/surroundings.ts';
import { groupSymptoms } from '../../../../../../src/control/healing/diagnose/faults/group-symptoms.ts';
import {
  firstKeyOf,
  problemKey,
} from '../../../../../../src/control/healing/diagnose/faults/problems.ts';
import {
  isOnlySlow,
  trackedFromStatus,
} from '../../../../../../src/control/healing/diagnose/faults/tracked.ts';
import type { Observations } from '../../../../../../src/control/healing/diagnose/grouping/observations.ts';
import { NO_MEMORY } from '../../../../../../src/control/healing/diagnose/grouping/reconcile.ts';
import type { Update } from '../../../../../../src/control/healing/diagnose/grouping/update.ts';
import type { Opening } from '../../../../../../src/control/healing/diagnose/model.ts';
import { groupIntoIncidents } from '../../../../../../src/control/healing/diagnose/pass.ts';
import { nextStatus } from '../../../../../../src/control/incidents/status.ts';
import { disturbanceAt, errorsIn } from '../../../../../model/disturbances.ts';
import { Dice } from '../../../../../soak/dice.ts';
import { nextDiagnosis } from '../causes/shown.ts';

const STEP_MS = 10_000;
const [CALM_FROM, STEPS] = [100, 115];
const NAMES = ['stock', 'cart', 'web', 'mail'];
const SEEDS = Array.from({ length: 30 }, (_, at) => at + 1);

/** The observations of one namespace at each step. At the end all is well. */
const historyOf = (namespace: string, seed: number) => {
  const dice = new Dice(seed);
  const parties = NAMES.map((name) => ({
    name,
    workload: {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      namespace,
      name,
      uid: `${namespace}/${name}`,
    },
  }));
  const draw = (at: number, state: string, nowMs: number): Evidence => {
    const detector = ['ErrorRate', 'Latency', 'CrashLoop'][at % 3]!;
    const subject = { ...parties[at % 4]!, pod: { namespace, name: '', uid: '' }, container: '' };
    const trigger = {
      policyUid: namespace,
      policyNamespace: namespace,
      policyName: 'all',
      trigger: detector,
    };
    return {
      ...errorsIn(subject, trigger, state === 'firing' ? nowMs : null, nowMs),
      detector,
      classification: state,
    };
  };
  let evidence = Array.from({ length: 12 }, (_, at) => draw(at, 'usual', 0));
  let [disturbances, stopped] = [[] as Disturbance[], ''];
  return Array.from({ length: STEPS }, (_, step) => {
    const nowMs = step * STEP_MS;
    evidence = evidence.map((each, at) => {
      if (step >= CALM_FROM) return draw(at, 'usual', nowMs);
      return dice.chance(0.04)
        ? draw(at, dice.pick(['firing', 'unknown', 'usual', 'usual']), nowMs)
        : { ...each, newestSampleMs: nowMs };
    });
    if (dice.chance(0.1))
      disturbances = [...Map.groupBy(parties, () => dice.whole(0, 1)).values()].map((chain) =>
        disturbanceAt(
          chain,
          {
            kind: dice.pick(['Rollout', 'Code', 'Silent']),
            probability: dice.pick([0.1, 0.6, 0.99]),
          },
          nowMs,
        ),
      );
    if (step < CALM_FROM && dice.chance(0.02)) stopped = dice.pick(parties).workload.uid;
    return {
      evidence: evidence.filter((each) => subjectKey(each) !== stopped),
      disturbances,
      stopped,
    };
  });
};

const isEnding = ({ incidentCase, recovery }: Update): boolean =>
  incidentCase === null && ['Clear', 'Gone'].includes(recovery.state);

const created = ({ symptoms: [first] }: Opening, nowMs: number) =>
  ({
    metadata: {
      namespace: first.subject.pod.namespace,
      uid: `${problemKey(first)} ${nowMs}`,
      creationTimestamp: timeText(nowMs),
    },
    spec: {
      policyRef: { name: 'all' },
      detector: first.detector,
      trigger: first.detector,
      since: timeText(beganAtMs(first)),
      subject: first.subject,
    },
  }) as unknown as Incident;

const written = (update: Update, nowMs: number): Incident => {
  const { incident, incidentCase, problems } = update;
  const { metadata, status } = incident;
  const ofFault = incidentCase && {
    diagnosis: nextDiagnosis(metadata.namespace, incidentCase, status?.diagnosis),
    foldedInto:
      incidentCase.incident === incident ? undefined : incidentCase.incident?.metadata.uid,
  };
  const state = isEnding(update) || update.supersededBy ? 'Resolved' : 'Open';
  return { ...incident, status: nextStatus(incident, { state, problems, ...ofFault }, nowMs) };
};

const play = (seed: number, namespaces = ['shop']) => {
  const histories = namespaces.map((each) =>
    historyOf(each, each === 'shop' ? seed : seed + 1_000),
  );
  let [incidents, memory] = [[] as Incident[], NO_MEMORY];
  return Array.from({ length: STEPS }, (_, step) => {
    const [now, nowMs] = [histories.map((each) => each[step]!), step * STEP_MS];
    const seen: Observations = {
      incidents,
      trackedOf: trackedFromStatus,
      around: {
        state: { podsOf: () => [], changes: { of: () => [] } } as never,
        investigationOf: () => NO_CLUES,
        calleesOf: () => [{ name: 'db', workload: null }],
        nowMs,
      },
      groups: [],
      firing: now.flatMap(({ evidence }) => evidence.filter(({ firing }) => firing)),
      disturbances: now.flatMap(({ disturbances }) => disturbances),
      evidenceIn: (namespace) => now[namespaces.indexOf(namespace)]!.evidence,
      podsOf: () => [{ facts: { ready: true } }] as never,
      alerts: [],
      isOnlyReported: () => false,
      replicasOf: ({ spec }) =>
        Number(now.every(({ stopped }) => stopped !== spec.subject.workload.uid)),
      leakFactsOf: () => ({ runs: [], actions: [], desiredReplicas: 0 }),
      whyUnwatched: () => '',
      workloadsIn: () => [],
      actionsOf: () => [],
      changesOf: () => [],
      hasRollbackStep: () => true,
      nowMs,
      monoMs: nowMs,
    };
    const result = groupIntoIncidents(seen, step === 3 * seed ? NO_MEMORY : memory);
    const updated = new Map(result.updates.map((each) => [each.incident, written(each, nowMs)]));
    incidents = [
      ...incidents.map((each) => updated.get(each) ?? each),
      ...result.openings.map((each) => created(each, nowMs)),
    ];
    memory = result.memory;
    return { ...result, seen, where: `seed ${seed}, step ${step}` };
  });
};

const RUNS = SEEDS.map((seed) => play(seed));

it('stores a firing problem in the Incident of its fault, and in no other', () => {
  for (const { cases, updates, seen, where } of RUNS.flat()) {
    expect(cases.size, where).toBe(seen.firing.length);
    for (const { incident, symptoms } of new Set(cases.values()))
      for (const key of symptoms.map(problemKey)) {
        // An Incident that hands over to the next fault keeps its problems as they were. A fault without one stays listed.
        const wrong = updates
          .filter((each) => !each.supersededBy && incident)
          .filter(
            (each) => each.problems.map(problemKey).includes(key) !== (each.incident === incident),
          );
        expect(wrong, where).toEqual([]);
      }
  }
});

it('never drops a firing problem that has no other Incident yet', () => {
  for (const { cases, updates, where } of RUNS.flat()) {
    const waiting = [...cases.values()]
      .flatMap((each) => (each.incident ? [] : each.symptoms))
      .map(problemKey);
    for (const { before, problems } of updates.filter(
      (each) => !isOnlySlow(each.before) && each.incidentCase,
    )) {
      const due = before.listed
        .filter(({ state }) => state === 'Firing')
        .map(problemKey)
        .filter((key) => waiting.includes(key));
      expect(problems.map(problemKey), where).toEqual(expect.arrayContaining(due));
    }
  }
});

it('ends an Incident only when its first problem was seen to end, and none of its workload fires', () => {
  const states = new Set<string>();
  for (const { updates, seen, where } of RUNS.flat())
    for (const { incident, problems, recovery } of updates.filter(isEnding)) {
      const first = seen
        .evidenceIn('shop')
        .find((each) => problemKey(each) === firstKeyOf(incident));
      const isStopped = seen.replicasOf(incident) === 0;
      expect(first?.classification, where).toBe(isStopped ? undefined : 'usual');
      // After a scaling to zero its callers count too.
      const own = problems.filter(
        ({ workloadUid }) => isStopped || workloadUid === incident.spec.subject.workload.uid,
      );
      expect(
        seen.firing.map(problemKey).filter((key) => own.map(problemKey).includes(key)),
        where,
      ).toEqual([]);
      states.add(recovery.state);
    }
  expect(states).toEqual(new Set(['Clear', 'Gone']));
});

it('does not take an Incident for recovered while a problem of any of its workloads fires', () => {
  for (const { updates, where } of RUNS.flat())
    for (const { problems } of updates.filter(
      (each) => isEnding(each) && each.recovery.state === 'Clear',
    ))
      expect(
        problems.filter(({ state }) => state === 'Firing'),
        where,
      ).toEqual([]);
});

it('opens no Incident for an alarm that has outlasted its harm', () => {
  for (const { seen, memory, where } of RUNS.flat().filter(({ openings }) => openings.length > 0)) {
    const firing = seen.firing.map((each) => ({
      ...each,
      symptom: { ...each.symptom!, harmSeenMs: each.newestSampleMs - 30_000 },
    }));
    expect(groupIntoIncidents({ ...seen, firing }, memory).openings, where).toEqual([]);
  }
});

it('opens no second Incident for a problem', () => {
  for (const { updates, where } of RUNS.flat())
    expect(new Set(updates.map(({ incident }) => firstKeyOf(incident))).size, where).toBe(
      updates.length,
    );
});

it('leaves no problem without an open Incident for five minutes', () => {
  for (const run of RUNS) {
    let steps = new Map<string, number>();
    for (const { cases, where } of run) {
      const without = [...cases].filter(
        ([, { incident }]) => incident === null || incident.status?.state === 'Resolved',
      );
      steps = new Map(without.map(([key]) => [key, (steps.get(key) ?? 0) + 1]));
      expect(STEP_MS * Math.max(...steps.values()), where).toBeLessThan(300_000);
    }
  }
});

it('never folds two Incidents into each other', () => {
  for (const { updates, where } of RUNS.flat()) {
    const into = new Map(
      updates.map(({ incident, incidentCase }) => [incident, incidentCase?.incident]),
    );
    expect(
      [...into].filter(([one, other]) => other && other !== one && into.get(other) === one),
      where,
    ).toEqual([]);
  }
});

it('ends every Incident once all is well', () => {
  expect(RUNS.flatMap((run) => run.at(-1)!.updates)).toEqual([]);
});

it('decides the same beside another namespace with the same names', () => {
  for (const seed of SEEDS.slice(0, 8)) {
    const { incidents } = play(seed, ['market', 'shop']).at(-1)!.seen;
    expect(incidents.filter(({ metadata }) => metadata.namespace === 'shop')).toEqual(
      RUNS[seed - 1]!.at(-1)!.seen.incidents,
    );
  }
});

/** Plays the evidence that a script gives for each step, and returns the passes. */
const playScript = (
  steps: number,
  script: (
    step: number,
  ) => readonly (readonly [
    name: string,
    detector: string,
    sinceStep: number | null,
    isSuspect?: boolean,
  ])[],
  amend = (incident: Incident): Incident => incident,
) => {
  let [incidents, memory] = [[] as Incident[], NO_MEMORY];
  const { seen: calm } = RUNS[0]!.at(-1)!;
  const { evidence: all } = historyOf('shop', 1)[0]!;
  return Array.from({ length: steps }, (_, step) => {
    const nowMs = step * STEP_MS;
    const evidence = script(step).map(([name, detector, since, isSuspect]) => {
      const { subject, trigger } = all.find(
        (each) => each.subject.workload?.name === name && each.detector === detector,
      )!;
      const errors = errorsIn(subject, trigger, since && since * STEP_MS, nowMs);
      return {
        ...errors,
        detector,
        ...(isSuspect && { firing: false, measures: { confirmations: 1 } }),
      };
    });
    const firing = evidence.filter((each) => each.firing);
    const result = groupIntoIncidents(
      {
        ...calm,
        incidents,
        firing,
        disturbances: [],
        evidenceIn: () => evidence,
        replicasOf: () => 1,
        nowMs,
        monoMs: nowMs,
      },
      memory,
    );
    const updated = new Map(
      result.updates.map((each) => [each.incident, amend(written(each, nowMs))]),
    );
    incidents = [
      ...incidents.map((each) => updated.get(each) ?? each),
      ...result.openings.map((each) => created(each, nowMs)),
    ];
    memory = result.memory;
    return result.updates;
  });
};

it('does not take requests that fail at once for the end of a slowdown', () => {
  const passes = playScript(20, (step) => [
    ['web', 'Latency', step < 10 ? 0 : null],
    ['web', 'ErrorRate', step < 9 ? null : 9, step >= 9 && step < 12],
  ]);
  expect(passes.flat().filter(isEnding)).toEqual([]);
  expect(passes.slice(3).filter(({ length }) => length === 0)).toEqual([]);
  expect(passes.at(-1)).toMatchObject([{ incident: { spec: { detector: 'ErrorRate' } } }]);
});

it.each([
  [1, () => 'db'],
  [3, ({ spec }: Incident) => spec.subject.workload.name],
])('keeps %i Incidents for as many deleted Services', (count, nameOf) => {
  const suspecting = (incident: Incident): Incident => {
    const changes = [
      { type: 'Service', kind: 'Service', name: nameOf(incident), fields: [], suspect: true },
    ];
    return { ...incident, status: { ...incident.status!, changes } };
  };
  const passes = playScript(
    10,
    () => NAMES.slice(1).map((name) => [name, 'CrashLoop', 0]),
    suspecting,
  );
  for (const updates of passes.slice(-3))
    expect(new Set(updates.map(({ incidentCase }) => incidentCase?.incident)).size).toBe(count);
});

it.each([
  [0.49, 1],
  [0.99, 2],
])('makes of an outage, and a caller that is suspected at %f, %i faults', (probability, count) => {
  const [stock, cart] = historyOf('shop', 1)[0]!.evidence.map(({ subject, trigger }) =>
    errorsIn(subject, trigger, 0, 0),
  ) as [Evidence, Evidence];
  const [callee, caller] = [stock, cart].map(({ subject: { workload } }) =>
    disturbanceAt([{ name: workload!.name, workload }], { kind: 'Silent', probability }),
  ) as [Disturbance, Disturbance];
  const outage = {
    reason: 'ServiceSelector',
    service: 'stock',
    message: '',
    advice: { text: '' },
    ready: 1,
    desired: 1,
    nodes: [],
  } as const;
  const suspects = [caller.suspects[0], callee.suspects[0]] as const;
  expect(groupSymptoms([cart, { ...stock, outage }], [{ ...caller, suspects }])).toHaveLength(
    count,
  );
});

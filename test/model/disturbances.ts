// SPDX-License-Identifier: Apache-2.0

import type { ContainerRef } from '../../src/base/domain/cluster/entity.ts';
import type { Disturbance, Suspect } from '../../src/base/domain/diagnosis/disturbance.ts';
import type { Party, ReleaseEvidence } from '../../src/base/domain/diagnosis/fault.ts';
import type { Evidence, TriggerRef } from '../../src/base/domain/evidence/evidence.ts';
import { stated } from '../../src/base/domain/evidence/observation.ts';
import { causeIn } from '../../src/control/healing/diagnose/causes/ranking.ts';

/** The trace that every made-up sign names. */
export const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';

const namespaceOf = ({ workload }: Party): string => workload?.namespace ?? 'shop';

/** A bad rollout of the first party, from which each next one suffers through the one before. */
export const disturbanceAt = (
  chain: readonly Party[],
  cause: Partial<Suspect> = {},
  onsetMs = 0,
): Disturbance => ({
  onsetMs,
  doubt: null,
  suspects: [
    {
      party: chain[0]!,
      podUid: null,
      kind: 'Rollout',
      probability: 0.97,
      signs: [
        {
          ...stated(chain[0]!.name, 'its own errors began with a rollout'),
          namespace: namespaceOf(chain[0]!),
          traceIds: [TRACE],
        },
      ],
      ...cause,
    },
  ],
  victims: chain.slice(1).map((party, index) => ({
    party,
    through: chain[index]!.name,
    text: '40 % of requests fail',
    namespace: namespaceOf(party),
  })),
});

/** What a detector says of the errors of a workload. @param sinceMs `null`: there are none */
export const errorsIn = (
  subject: ContainerRef,
  trigger: TriggerRef,
  sinceMs: number | null,
  nowMs: number,
): Evidence => ({
  detector: 'ErrorRate',
  trigger,
  subject,
  quantity: 'errors',
  measures: {},
  symptom: { sinceMs, traceIds: [] },
  classification: sinceMs === null ? 'usual' : 'raised',
  firing: sinceMs !== null,
  window: { fromMs: nowMs - 30_000, toMs: nowMs },
  newestSampleMs: nowMs,
  sampleIntervalMs: 1_000,
  samples: 300,
  summary: `${subject.workload?.name}: ${sinceMs === null ? 'no' : '40 % of'} requests fail`,
  ...(sinceMs !== null && {
    observed: {
      subject: subject.workload?.name ?? '',
      fact: '40 % of requests fail',
      type: 'Measurement',
      topic: 'errors',
    },
  }),
});

/** Evidence on which a release is rolled back without approval. */
export const contrastAgainst = (template: string): ReleaseEvidence => ({
  template,
  kind: 'Contrast',
  alternatives: [],
  text: "40 % of the new pods' requests fail, against 0 % of the previous pods' at the same time",
});

export const causeAt = (...given: Parameters<typeof disturbanceAt>) =>
  causeIn(given[0][0]?.workload?.namespace ?? '', disturbanceAt(...given));

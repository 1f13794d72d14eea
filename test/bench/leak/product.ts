// SPDX-License-Identifier: Apache-2.0
/**
 * Plays a course to the product: its figures go into the analysis engine, which is asked as often as the analysis
 * worker asks, and the strategy says when the pod is to be replaced. That ends the course.
 */

import { createEngine } from '../../../src/analysis/engine.ts';
import { neededMs, usualReplacementMs } from '../../../src/analysis/leaks/urgency.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { HealingPolicy } from '../../../src/api/healing-policy.ts';
import { diagnosisOf } from '../../../src/base/domain/actions/healing.ts';
import type { ContainerFacts } from '../../../src/base/domain/cluster/entity.ts';
import type { Evidence } from '../../../src/base/domain/evidence/evidence.ts';
import { restart } from '../../../src/control/healing/actions/restart/action.ts';
import { plansFor } from '../../../src/control/healing/plan/planner.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { requestPoint } from '../../fixtures/otlp/new-requests.ts';
import type { Course } from './course.ts';

const LIMIT_BYTES = 512 * 1_048_576;
const EPOCH_MS = 1_760_000_400_000;
const TICK_MS = 10_000;
const TRIGGER = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' };

/** The shortest policy that heals leaks. */
const SHORTEST: HealingPolicy = {
  metadata: {
    name: 'p',
    namespace: 'shop',
    uid: 'p',
    generation: 1,
    resourceVersion: '1',
    creationTimestamp: '2026-01-01T00:00:00Z',
  },
  spec: healingPolicySpecSchema.parse({
    mode: 'Auto',
    targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
    triggers: [{ name: 'leak', memoryLeak: {} }],
    actions: [{ name: 'restart', restart: {} }],
  }),
};

/** How a course ended. */
export interface Outcome {
  /** Age at which the pod was to be replaced; Infinity: never. */
  readonly plannedMs: number;
  /** What a replacement of it needs, with some to spare. */
  readonly neededMs: number;
  readonly evidence: Evidence | null;
}

/** Returns the time that a replacement of this pod needs. */
export const neededOf = ({ readyAfterMs, sampleMs }: Course): number =>
  neededMs(usualReplacementMs([{ readyAfterMs, graceMs: 30_000 }]), sampleMs);

const factsOf = (course: Course): ContainerFacts => ({
  ref: {
    pod: { namespace: 'shop', name: 'web-1', uid: 'pod' },
    workload: {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      namespace: 'shop',
      name: 'web',
      uid: 'web',
    },
    container: 'app',
  },
  templateHash: 'h',
  memoryLimitBytes: LIMIT_BYTES,
  restartCount: 0,
  startedAtMs: EPOCH_MS,
  podCreatedAtMs: EPOCH_MS,
  podReady: true,
  readyAfterMs: course.readyAfterMs,
  graceMs: 30_000,
  lastTermination: null,
});

/** Plays one course until its pod is to be replaced, or to its end. */
export const playCourse = (course: Course, policy = SHORTEST): Outcome => {
  const needed = neededOf(course);
  const engine = createEngine({ detectors: DETECTORS });
  engine.apply([{ kind: 'upsert', podUid: 'pod', containers: [factsOf(course)] }]);
  const params = policy.spec.triggers[0]?.['memoryLeak'] ?? {};
  engine.bind([{ trigger: TRIGGER, detector: 'MemoryLeak', params, containers: ['pod/app'] }]);
  const claim = { podUid: 'pod', container: 'app' };
  let sampledMs = 0;
  for (let ageMs = TICK_MS; ageMs < course.lengthMs; ageMs += TICK_MS) {
    while (sampledMs + course.sampleMs <= ageMs) {
      const fromMs = sampledMs;
      sampledMs += course.sampleMs;
      const timeMs = EPOCH_MS + sampledMs;
      const value = course.memory(sampledMs) * LIMIT_BYTES;
      const count = course.requests(fromMs, sampledMs);
      engine.ingest(
        {
          signal: 'metrics',
          receivedAtMs: timeMs,
          items: 2,
          rejected: 0,
          rejectionMessage: '',
          gauges: [{ claim, quantity: 'container.memory.working_set', timeMs, value }],
          metrics: [requestPoint(claim, EPOCH_MS + fromMs, timeMs, count)],
        },
        timeMs,
      );
    }
    const nowMs = EPOCH_MS + ageMs;
    for (const evidence of engine.tick(nowMs)) {
      if (!evidence.firing) continue;
      const diagnoses = [diagnosisOf('leak', evidence)];
      if (plansFor([restart], { nowMs, policy, mode: 'Auto', diagnoses }).length > 0) {
        return { plannedMs: ageMs, neededMs: needed, evidence };
      }
    }
  }
  return { plannedMs: Number.POSITIVE_INFINITY, neededMs: needed, evidence: null };
};

// SPDX-License-Identifier: Apache-2.0
/**
 * Saves what `workloads`, `signals` and the detectors have learned of a workload in one line, so that all of it is
 * restored or none.
 */

import { z } from 'zod';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Module } from '../core/module.ts';
import { list, text, timeMs } from '../core/saved-schemas.ts';
import {
  restoreServiceSignals,
  savedSignalsSchema,
  saveServiceSignals,
} from '../signals/saved-signals.ts';
import type { KnownService } from '../signals/services.ts';
import { SignalStore } from '../signals/signal-store.ts';
import type { DetectorInstance, DetectorInstances } from '../triggers/detector-instances.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';

/** How long the restored state of a detector waits for its trigger to run. */
const WAIT_MS = 600_000;

const templates = z.object({
  rollout: z.object({ template: text, former: text, sinceMs: timeMs, isReturn: z.boolean() }),
  known: list(text),
});

const schema = z.object({
  /** Empty for a service whose pods are not known. */
  uid: text,
  templates: templates.optional(),
  flows: savedSignalsSchema.optional(),
  /** By the key of their instance. Each detector validates its own data. */
  detectors: list(z.tuple([text, z.unknown()])),
});

interface LearningStores {
  readonly workloads: WorkloadStore;
  readonly flows: SignalStore;
  readonly instances: Pick<DetectorInstances<unknown>, 'all' | 'of' | 'onOpen'>;
}

/** Three digits are precise enough for baselines, and take a quarter of the space. A volume's usage needs four. */
const rounded = (_: string, value: unknown): unknown => {
  if (typeof value !== 'number' || Number.isInteger(value)) return value;
  return Math.abs(value) >= 100
    ? Math.round(value)
    : Number(value.toPrecision(Math.abs(value) < 1 ? 4 : 3));
};

interface Workload {
  readonly uid: string;
  readonly namespace: string;
  readonly instances: readonly DetectorInstance<unknown>[];
  readonly service?: KnownService;
}

const workloadsOf = ({ flows, instances }: LearningStores): readonly Workload[] => {
  const watched = Map.groupBy(instances.all(), ({ workload }) => workload.uid);
  const withTelemetry = [...flows.parties.all()].map((service) => {
    const { uid = '', namespace = service.saidBy ?? '' } = service.workload ?? {};
    const own = watched.get(uid) ?? [];
    watched.delete(uid);
    return { uid, namespace, instances: own, service };
  });
  const withoutTelemetry = [...watched].map(([uid, own]) => ({
    uid,
    namespace: own[0]?.workload.namespace ?? '',
    instances: own,
  }));
  return [...withTelemetry, ...withoutTelemetry];
};

const hasFault = ({ flows }: LearningStores, { instances, service }: Workload): boolean =>
  instances.some(({ detector }) => detector.hasFault === true) ||
  [...(service === undefined ? [] : flows.signals.of(service).values())].some(({ signals }) =>
    signals.some(({ watch }) => watch.save().onsetMs !== undefined),
  );

const save = (stores: LearningStores, workload: Workload) => {
  const { uid, instances, service } = workload;
  const detectors = instances.flatMap(({ instanceKey, detector }) => {
    const saved = detector.save?.();
    return saved === undefined ? [] : [[instanceKey, saved]];
  });
  if (service === undefined && detectors.length === 0) return undefined;
  // Otherwise a process that has not seen a rollout start well could blame it for a fault that begins later.
  const templates = hasFault(stores, workload) ? stores.workloads.saveTemplates(uid) : undefined;
  const flows = service && saveServiceSignals(stores.flows, service);
  return { uid, templates, flows, detectors };
};

export const baselines: Module = {
  start: (use) => {
    const stores = {
      workloads: use(WorkloadStore),
      flows: use(SignalStore),
      instances: use(Triggers).instances,
    };
    const { workloads, flows, instances } = stores;
    /** Restored state, by the key of its detector instance. */
    const waiting = new Map<string, unknown>();
    let restoredMs: UnixMs = 0;
    instances.onOpen = (instanceKey, detector) => {
      const saved = waiting.get(instanceKey);
      try {
        if (waiting.delete(instanceKey)) detector.restore?.(saved);
      } catch {
        // Invalid state: the detector learns again.
      }
    };
    const lines = (nowMs: UnixMs) => {
      if (nowMs - restoredMs > WAIT_MS) waiting.clear();
      return workloadsOf(stores).map((each) => ({
        namespace: each.namespace,
        priority: hasFault(stores, each) ? ('fault' as const) : ('baseline' as const),
        data: () => save(stores, each),
      }));
    };
    const restore = (data: unknown, nowMs: UnixMs): void => {
      const { uid, templates, flows: savedFlows, detectors } = schema.parse(data);
      restoredMs = nowMs;
      if (templates !== undefined) workloads.restoreTemplates(uid, templates);
      const rollout = workloads.rolloutOf(uid);
      if (savedFlows !== undefined)
        restoreServiceSignals(
          flows,
          savedFlows,
          rollout === templates?.rollout ? rollout : null,
          nowMs,
        );
      for (const [instanceKey, saved] of detectors) {
        const running = instances.of(instanceKey);
        if (running.length === 0) waiting.set(instanceKey, saved);
        for (const { detector } of running) detector.restore?.(saved);
      }
    };
    return { saved: { kind: 'workload', replacer: rounded, lines, restore } };
  },
};

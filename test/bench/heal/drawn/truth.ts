// SPDX-License-Identifier: Apache-2.0
// What is true of a case, from its draw and its client alone. Pure.
import { backendAnswers } from '../backends/truth.ts';
import { APPLICATIONS, SECRET, workloadsOf } from './applications.ts';
import type { Drawn, Event } from './draw.ts';
import type { Answer, Answers } from './grade.ts';
import type { Mutation } from './mutation.ts';
import type { Played } from './recording.ts';

const WORKLOADS = ['Deployment', 'StatefulSet'];
const OF_KIND: Readonly<Record<string, readonly string[]>> = {
  ConfigMap: ['Configuration', 'ConfigMissing'],
  Secret: ['Configuration', 'ConfigMissing'],
  Service: ['ServiceSelector', 'ServicePort', 'ServiceProtocol'],
  Ingress: ['RouteBackend'],
  ServiceAccount: ['ServiceAccountMissing'],
  HorizontalPodAutoscaler: ['Scaling'],
};
const OF_FIELD: Partial<Record<Mutation['field'], readonly string[]>> = {
  image: ['ImageUnavailable'],
  reference: ['ConfigMissing', 'VolumeUnavailable', 'ClaimUnbound', 'ServiceAccountMissing'],
  'probe or port': ['Probe', 'ProbePort', 'ServicePort'],
  resources: ['Memory', 'OOMKilled', 'NoCapacity'],
  replicas: ['Scaling', 'ScaledToZero'],
};
const OF_CALLS = ['Network', 'Database', 'Dns'];

const ofMutation = ({ app, shape }: Drawn, { kind, name, field }: Mutation): Answers => {
  const all = workloadsOf(app);
  const at = kind === 'Secret' ? all : all.filter((each) => name.startsWith(each));
  const cure = 'undo';
  const changed = { kind, name };
  if (WORKLOADS.includes(kind))
    return [
      { at, cure, changed, causes: ['Rollout', ...(OF_FIELD[field] ?? [])], effects: OF_CALLS },
    ];
  const own: Answer = {
    at,
    cure,
    changed,
    causes: OF_KIND[kind] ?? [],
    effects: [...OF_CALLS, 'Configuration'],
  };
  if (!shape.hasChecksum || !['ConfigMap', 'Secret'].includes(kind)) return [own];
  // With a checksum the setting came as a release, which is then a right answer too.
  const causes = [...own.causes, 'Rollout'];
  return [
    { ...own, causes },
    { ...own, causes, changed: { kind: 'Deployment', name: at[0] ?? app } },
  ];
};

export const answersOf = ({ drawn, mutation }: Played): Answers => {
  if ('place' in drawn) return backendAnswers(drawn);
  if (mutation) return ofMutation(drawn, mutation);
  const { app, target, event } = drawn;
  const { kind = 'Deployment', name = app } = APPLICATIONS[app].components[1] ?? {};
  const known: Partial<Record<Event, Answer>> = {
    'frozen process': {
      at: [target],
      cure: 'restart',
      causes: ['Silent', 'Timeout'],
      effects: OF_CALLS,
    },
    'rotated login': {
      at: [app],
      cure: 'restart',
      causes: ['Configuration', 'LoginRefused'],
      effects: OF_CALLS,
      changed: { kind: 'Secret', name: SECRET },
    },
    'revoked login': {
      at: [app, name],
      cure: 'person',
      causes: ['LoginRefused', 'LoginDisabled'],
      effects: ['Database'],
    },
    'full volume': { at: [app], cure: 'person', causes: ['Volume', 'NoSpace'] },
    'data outgrows limit': {
      at: [app],
      cure: 'memory',
      causes: ['Memory', 'OOMKilled', 'OutOfMemory'],
    },
    'dependency stops': {
      at: [name],
      cure: 'undo',
      causes: ['Scaling', 'ScaledToZero'],
      effects: OF_CALLS,
      changed: { kind, name },
    },
  };
  const answer = known[event] ?? {
    at: [app],
    causes: ['Rollout', 'Scaling'],
    changed: { kind: 'Deployment', name: app },
  };
  // The password was changed in the store too.
  return event === 'rotated login' ? [answer, { ...answer, at: [name] }] : [answer];
};

// SPDX-License-Identifier: Apache-2.0
import type { ExecutionPorts } from '../../control/healing/execute/executor-ports.ts';
import type { Loop } from './loop.ts';

/** What an executor asks its loop, which is built after it. */
export const loopLookups = (loop: () => Loop) =>
  ({
    group: (uid) => loop().group(uid),
    platformCause: (uid) => loop().platformCause(uid),
    isDeadlockVictim: (uid) => loop().isDeadlockVictim(uid),
    evidenceOf: (trigger) => loop().evidenceOf(trigger),
    causeOf: (ranking, plan) => loop().causeOf(ranking, plan),
    findingsOf: (namespace, incident) => loop().findingsOf(namespace, incident),
    cluesOf: (workload, onsetMs) => loop().cluesOf(workload, onsetMs),
    knownCluesOf: (workload) => loop().knownCluesOf(workload),
    troublesOf: (workload, onsetMs) => loop().troublesOf(workload, onsetMs),
    diagnosesIn: (namespace) => loop().diagnosesIn(namespace),
    failingIn: (namespace, incident) => loop().failingIn(namespace, incident),
  }) satisfies Partial<ExecutionPorts>;

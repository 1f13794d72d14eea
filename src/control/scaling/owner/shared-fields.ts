// SPDX-License-Identifier: Apache-2.0
/**
 * Argo CD can be told to share a field. It then applies the live value as if Git had it, so the object looks the same
 * as one whose field Git sets, and only the Application tells the two apart.
 */

import { type Fact, known } from '../../../base/domain/actions/fact.ts';
import type { ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import type { Clock, MonoMs } from '../../../base/domain/runtime/clock.ts';
import { mapFact, type ReadPorts } from '../../gather/reads.ts';
import { readApplication } from '../../gitops/application.ts';
import { leavesFieldAlone } from '../../gitops/ignored-fields.ts';

/** How long it is remembered that a field is not known to be shared, so that advice costs few requests. */
const MEMORY_MS = 60_000;

type Ports = ReadPorts & { readonly clock: Pick<Clock, 'monoMs'> };
type Answer = 'Shared' | 'NotShared' | 'NoApplication';

const withAnswer = (owner: ReplicaOwner, answer: Answer): ReplicaOwner => {
  const { git, floor, bounds, value } = owner;
  if (answer === 'Shared') return { ...owner, git: null, managedBy: null };
  if (answer === 'NoApplication' || git === null) return owner;
  if (floor?.value !== value || bounds === null) return owner;
  // Git has been given the very value of our floor, so there is no earlier minimum to return to.
  const adopted = { floor: { ...floor, before: value }, bounds: { ...bounds, min: value } };
  return { ...owner, ...adopted, managedBy: git.tool };
};

/** Corrects the owners of one namespace by what their Applications say. */
export class SharedFields {
  readonly #ports: Ports;
  readonly #argocdNamespace: string | undefined;
  /** By the uid of the owner. */
  readonly #answers = new Map<string, Answer>();
  #clearedMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(ports: Ports, argocdNamespace: string | undefined) {
    this.#ports = ports;
    this.#argocdNamespace = argocdNamespace;
  }

  /** Without permission to read the Application, the owner stays as its own metadata shows it. */
  async resolve(owner: ReplicaOwner): Promise<Fact<ReplicaOwner>> {
    const { clock } = this.#ports;
    const { git, uid, field } = owner;
    if (git?.tool !== 'Argo CD' || this.#argocdNamespace === undefined)
      return known(owner, clock.wallMs(), 'managedFields');
    if (clock.monoMs() - this.#clearedMs >= MEMORY_MS) {
      this.#answers.clear();
      this.#clearedMs = clock.monoMs();
    }
    const remembered = this.#answers.get(uid);
    if (remembered !== undefined)
      return known(withAnswer(owner, remembered), clock.wallMs(), 'an earlier GET');
    const read = await readApplication(this.#ports, git.object, this.#argocdNamespace);
    return mapFact(read, (application) => {
      const isFound = typeof application !== 'string';
      if (isFound && leavesFieldAlone(application.raw, git.object, field))
        return withAnswer(owner, 'Shared');
      const answer = isFound ? 'NotShared' : 'NoApplication';
      this.#answers.set(uid, answer);
      return withAnswer(owner, answer);
    });
  }
}

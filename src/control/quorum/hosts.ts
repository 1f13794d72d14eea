// SPDX-License-Identifier: Apache-2.0
/** What Kubernetes knows of a member that does not answer. A node that is not Ready proves no death: it may be cut off. */
import type { Probe } from '../../analysis/quorum/observation.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { readObject } from '../gather/reads.ts';
import type { QuorumPorts } from './ports.ts';

const NODES = { group: '', version: 'v1', resource: 'nodes' } as const;
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';
const REREAD_MS = 5_000;

const hostOf = ({ nodeName, containers }: PodFacts, node: unknown): Probe['host'] => {
  if (listAt(node, 'spec', 'taints').some((each) => textAt(each, 'key') === OUT_OF_SERVICE))
    return { says: `node ${nodeName} is marked out of service`, isEnded: true };
  const ready = listAt(node, 'status', 'conditions').find(
    (each) => textAt(each, 'type') === 'Ready',
  );
  if (ready === undefined) return undefined;
  if (textAt(ready, 'status') !== 'True')
    return { says: `node ${nodeName} is not Ready`, isEnded: false };
  const ended = containers.flatMap(({ name, startedAtMs, lastTermination }) =>
    startedAtMs === null && lastTermination !== null
      ? `container ${name} has ended (${lastTermination.reason})`
      : [],
  );
  return ended.length === 0
    ? { says: `node ${nodeName} is Ready`, isEnded: false }
    : { says: ended.join(', '), isEnded: ended.length === containers.length };
};

/** Reads nodes on demand and in the background, so that a slow API server delays no probe. */
export class HostReader {
  readonly #ports: QuorumPorts;
  readonly #nodes = new Map<string, { readonly askedMs: number; raw?: unknown }>();

  constructor(ports: QuorumPorts) {
    this.#ports = ports;
  }

  /** `undefined`: its node is not read yet, or cannot be. */
  of(pod: PodFacts): Probe['host'] {
    const { nodeName: name } = pod;
    if (name === null) return undefined;
    const nowMs = this.#ports.clock.monoMs();
    for (const [each, { askedMs }] of this.#nodes)
      if (nowMs - askedMs > 2 * REREAD_MS) this.#nodes.delete(each);
    const known = this.#nodes.get(name);
    if (known === undefined || nowMs - known.askedMs >= REREAD_MS) {
      this.#nodes.set(name, { ...known, askedMs: nowMs });
      void readObject(this.#ports, { ...NODES, name }).then((read) => {
        const entry = this.#nodes.get(name);
        if (entry !== undefined) entry.raw = read.kind === 'known' ? read.value : undefined;
      });
    }
    return hostOf(pod, known?.raw);
  }
}

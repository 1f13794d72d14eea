// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { GraphNode } from '../../base/domain/service-graph.ts';
import { Quota } from '../core/sender-quota.ts';

/** The node that stands for all beyond the limit. */
export const OVERFLOW_NODE = 0;
/** Whoever sends requests that have no parent. */
export const USER_NODE = 1;

const FIXED: readonly GraphNode[] = [
  { kind: 'overflow', namespace: '', name: '', system: '' },
  { kind: 'user', namespace: '', name: 'user', system: '' },
];

/** Part of the room that is for services that send spans: of other ends anybody may name any number. */
const KEPT_FOR_SENDERS = 1 / 4;

/** Pairing is judged over the present and the previous of these times. */
const GENERATION_MS = 300_000;

const keyOf = ({ kind, namespace, name, system, saidBy = '' }: GraphNode): string =>
  [kind, namespace, name, system, saidBy].join('\0');

/** The nodes of the service graph by number, at most so many, with how well each one's spans pair. */
export class NodeTable {
  /** Nodes held when the rest of the room is for services that send spans. */
  readonly #maxBeforeKept: number;
  readonly #room: Quota;
  readonly #ids = new Map<string, number>();
  readonly #nodes: (GraphNode | undefined)[] = [...FIXED];
  readonly #free: number[] = [];
  /** Of each node: spans and unpaired ones, of the present generation and the one before. */
  readonly #pairing: Float64Array;
  #generationSinceMs: UnixMs = 0;
  /** Nodes that found no room, each time they were met. */
  overflows = 0;

  constructor(maxNodes: number) {
    const max = Math.max(maxNodes, FIXED.length + 1);
    this.#maxBeforeKept = max - Math.floor(max * KEPT_FOR_SENDERS);
    this.#room = new Quota(max - FIXED.length);
    this.#pairing = new Float64Array(max * 4);
  }

  /** Nodes held now, the fixed ones included. */
  get size(): number {
    return this.#ids.size + FIXED.length;
  }

  /** Finds or makes the node of something that sends no spans. @returns {@link OVERFLOW_NODE}: there is no room */
  id(node: GraphNode): number {
    return this.#find(node, this.size < this.#maxBeforeKept);
  }

  /** Finds or makes the node of a service that sends spans. @returns {@link OVERFLOW_NODE}: there is no room */
  idOfSender(node: GraphNode): number {
    return this.#find(node, this.#room.has(node));
  }

  /** Gives a node. */
  get(id: number): GraphNode {
    return this.#nodes[id] ?? FIXED[OVERFLOW_NODE]!;
  }

  /** Forgets the nodes that nothing refers to. */
  retain(used: ReadonlySet<number>): void {
    for (const [key, id] of this.#ids) {
      if (used.has(id)) continue;
      this.#ids.delete(key);
      this.#room.giveBack(this.get(id));
      this.#nodes[id] = undefined;
      this.#free.push(id);
    }
  }

  /** Notes a span that should have a counterpart. */
  notePairing(id: number, isPaired: boolean, weight: number): void {
    const at = id * 4;
    this.#pairing[at] = this.#pairing[at]! + weight;
    if (!isPaired) this.#pairing[at + 1] = this.#pairing[at + 1]! + weight;
  }

  /** Spans that should have a counterpart, and those that found none, of the last minutes. */
  pairing(id: number): { readonly spans: number; readonly unpaired: number } {
    const [spans = 0, unpaired = 0, before = 0, unpairedBefore = 0] = this.#pairing.subarray(
      id * 4,
      id * 4 + 4,
    );
    return { spans: spans + before, unpaired: unpaired + unpairedBefore };
  }

  /** Begins a new generation of pairing when it is time. */
  age(nowMs: UnixMs): void {
    if (nowMs - this.#generationSinceMs < GENERATION_MS) return;
    const isStale = nowMs - this.#generationSinceMs >= 2 * GENERATION_MS;
    this.#generationSinceMs = nowMs;
    for (let at = 0; at < this.#pairing.length; at += 4) {
      this.#pairing[at + 2] = isStale ? 0 : this.#pairing[at]!;
      this.#pairing[at + 3] = isStale ? 0 : this.#pairing[at + 1]!;
      this.#pairing[at] = 0;
      this.#pairing[at + 1] = 0;
    }
  }

  #find(node: GraphNode, hasRoom: boolean): number {
    const key = keyOf(node);
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    if (!hasRoom) {
      this.overflows += 1;
      return OVERFLOW_NODE;
    }
    this.#room.take(node);
    const id = this.#free.pop() ?? this.#nodes.length;
    this.#nodes[id] = node;
    this.#ids.set(key, id);
    this.#pairing.fill(0, id * 4, id * 4 + 4);
    return id;
  }
}

// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { GraphNode } from '../../base/domain/service-graph.ts';
import { Quota } from '../core/sender-quota.ts';

/** Stands for all nodes beyond the limit. */
export const OVERFLOW_NODE = 0;
/** The caller of requests that have no parent span. */
export const USER_NODE = 1;

const FIXED: readonly GraphNode[] = [
  { kind: 'overflow', namespace: '', name: '', system: '' },
  { kind: 'user', namespace: '', name: 'user', system: '' },
];

/** Share of the capacity reserved for services that send spans, because a sender can name any number of peers. */
const RESERVED_FOR_SENDERS = 1 / 4;

/** Pairing statistics cover the current and the previous period of this length. */
const GENERATION_MS = 300_000;

const keyOf = ({ kind, namespace, name, system, saidBy = '' }: GraphNode): string =>
  [kind, namespace, name, system, saidBy].join('\0');

/** A bounded table of the service graph's nodes by id, with statistics of how well the spans of each are paired. */
export class NodeTable {
  /** From this size on, only services that send spans get a node. */
  readonly #maxUnreserved: number;
  readonly #quota: Quota;
  readonly #ids = new Map<string, number>();
  readonly #nodes: (GraphNode | undefined)[] = [...FIXED];
  readonly #free: number[] = [];
  /** Four values for each node: spans and unpaired spans, in the current and in the previous generation. */
  readonly #pairing: Float64Array;
  #generationSinceMs: UnixMs = 0;
  /** Lookups that returned the overflow node. */
  overflows = 0;

  constructor(maxNodes: number) {
    const max = Math.max(maxNodes, FIXED.length + 1);
    this.#maxUnreserved = max - Math.floor(max * RESERVED_FOR_SENDERS);
    this.#quota = new Quota(max - FIXED.length);
    this.#pairing = new Float64Array(max * 4);
  }

  /** Includes the fixed nodes. */
  get size(): number {
    return this.#ids.size + FIXED.length;
  }

  /** Finds or creates the node of something that sends no spans. @returns {@link OVERFLOW_NODE} if the table is full */
  id(node: GraphNode): number {
    return this.#find(node, this.size < this.#maxUnreserved);
  }

  /** Finds or creates the node of a service that sends spans. @returns {@link OVERFLOW_NODE} if its quota is used up */
  idOfSender(node: GraphNode): number {
    return this.#find(node, this.#quota.has(node));
  }

  get(id: number): GraphNode {
    return this.#nodes[id] ?? FIXED[OVERFLOW_NODE]!;
  }

  retain(used: ReadonlySet<number>): void {
    for (const [key, id] of this.#ids) {
      if (used.has(id)) continue;
      this.#ids.delete(key);
      this.#quota.giveBack(this.get(id));
      this.#nodes[id] = undefined;
      this.#free.push(id);
    }
  }

  /** Counts a span that should have a counterpart. */
  notePairing(id: number, isPaired: boolean, weight: number): void {
    const at = id * 4;
    this.#pairing[at] = this.#pairing[at]! + weight;
    if (!isPaired) this.#pairing[at + 1] = this.#pairing[at + 1]! + weight;
  }

  /** Recent spans that should have a counterpart, and how many of them found none. */
  pairing(id: number): { readonly spans: number; readonly unpaired: number } {
    const [spans = 0, unpaired = 0, before = 0, unpairedBefore = 0] = this.#pairing.subarray(
      id * 4,
      id * 4 + 4,
    );
    return { spans: spans + before, unpaired: unpaired + unpairedBefore };
  }

  /** Starts a new generation of pairing statistics when one is due. */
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

  #find(node: GraphNode, hasCapacity: boolean): number {
    const key = keyOf(node);
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    if (!hasCapacity) {
      this.overflows += 1;
      return OVERFLOW_NODE;
    }
    this.#quota.take(node);
    const id = this.#free.pop() ?? this.#nodes.length;
    this.#nodes[id] = node;
    this.#ids.set(key, id);
    this.#pairing.fill(0, id * 4, id * 4 + 4);
    return id;
  }
}

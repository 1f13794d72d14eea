// SPDX-License-Identifier: Apache-2.0
/**
 * A Bayesian network on the call graph. A fault at a root shows there, passes to each caller with the chance of
 * that link, and shows there in other ways. What it does not explain has to be chance, or another fault: so a
 * root that explains its callers' trouble explains them away as suspects.
 *
 * The sum over who is affected is exact on the tree of the likeliest ways from the root, and circles do no harm.
 */

/** Something that was seen. */
export interface Clue<Node> {
  readonly at: Node;
  /** Log of how much likelier it is with a cause than without. */
  readonly weight: number;
  /** Along which kind of link it is inherited. */
  readonly channel: number;
  /** Its chance at a victim, as a part of that at a root. */
  readonly ofVictim: number;
  /** Other roots that bring it about directly, each with its chance. */
  readonly ofOthers: ReadonlyMap<Node, number>;
}

/** For each callee its callers, with the chance that trouble passes to them on each channel. */
export type Links<Node> = ReadonlyMap<Node, ReadonlyMap<Node, readonly number[]>>;

/** What follows if one node is the root. */
export interface Account<Node, C> {
  /** Log-likelihood against "nothing has a cause". */
  readonly score: number;
  /** The clues that it more likely explains than not. */
  readonly explained: ReadonlySet<C>;
  /** Who is more likely affected than not, the nearest first, and through whom. */
  readonly through: ReadonlyMap<Node, Node>;
}

interface Branch<Node> {
  readonly node: Node;
  readonly from: Branch<Node> | null;
  readonly chances: readonly number[];
  /** Of the last link, and of the whole way. */
  readonly chance: number;
  readonly reach: number;
  /** Log-likelihood of all from here outwards, if this node is affected. */
  score: number;
}

/** Ways that are less likely are not followed. */
const LEAST_REACH = 1e-6;

/** The chance of another fault at the same time. A root gets no credit for a clue that it explains worse than that would. */
const SECOND_FAULT = 0.01;

/** log(1 + e^x) */
const softPlus = (x: number): number => Math.max(0, x) + Math.log1p(Math.exp(-Math.abs(x)));

/** Gives a node and all that can be reached from it, the nearest first. */
export const reachedFrom = <Node>(
  start: Node,
  next: (node: Node) => Iterable<Node> | undefined,
): Set<Node> => {
  const reached = new Set([start]);
  for (const node of reached) for (const each of next(node) ?? []) reached.add(each);
  return reached;
};

/** Dijkstra's algorithm; parents come before their children. */
const treeOf = <Node>(root: Node, links: Links<Node>): readonly Branch<Node>[] => {
  const tree = new Map<Node, Branch<Node>>();
  const open: Branch<Node>[] = [
    { node: root, from: null, chances: [], chance: 1, reach: 1, score: 0 },
  ];
  for (let from = open.pop(); from !== undefined; from = open.pop()) {
    if (tree.has(from.node)) continue;
    tree.set(from.node, from);
    for (const [node, chances] of links.get(from.node) ?? []) {
      const chance = Math.max(...chances);
      const reach = from.reach * chance;
      if (reach >= LEAST_REACH) open.push({ node, from, chances, chance, reach, score: 0 });
    }
    open.sort((a, b) => a.reach - b.reach);
  }
  return [...tree.values()];
};

const chanceAt = <Node>(
  victim: Branch<Node>,
  { ofVictim, channel }: Clue<Node>,
  factor: number,
): number => {
  const chance = (factor * ofVictim * (victim.chances[channel] ?? 0)) / victim.chance;
  return ofVictim < 1 && chance * victim.reach < SECOND_FAULT ? 0 : chance;
};

/** Weighs one root against some clues. Chances of links are below 1. @param fitOf lowers the chance of a clue at a victim */
export const accountOf = <Node, C extends Clue<Node>>(
  root: Node,
  clues: readonly C[],
  links: Links<Node>,
  fitOf: (clue: C) => number,
): Account<Node, C> => {
  const tree = treeOf(root, links);
  const branches = new Map(tree.map((branch) => [branch.node, branch]));
  const likely: (readonly [C, Node])[] = [];
  let own = 0;
  for (const clue of clues) {
    const direct = clue.at === root ? 1 : clue.ofOthers.get(root);
    const branch = branches.get(clue.at);
    if (direct !== undefined) {
      own += softPlus(clue.weight + Math.log(direct));
      likely.push([clue, root]);
    } else if (branch !== undefined) {
      const odds = clue.weight + Math.log(chanceAt(branch, clue, fitOf(clue)));
      branch.score += softPlus(odds);
      if (odds > 0) likely.push([clue, clue.at]);
    }
  }
  const through = passOn(tree);
  const explained = likely.filter(([, at]) => at === root || through.has(at));
  // A root shows in at least one clue of its own: the case that none is of its making is taken out.
  const score = own + Math.log(-Math.expm1(-own)) + (tree[0]?.score ?? 0);
  return { score, explained: new Set(explained.map(([clue]) => clue)), through };
};

/** Sums from the leaves to the root, then decides from the root to the leaves. */
const passOn = <Node>(tree: readonly Branch<Node>[]): ReadonlyMap<Node, Node> => {
  const oddsOf = ({ score, chance }: Branch<Node>) => score + Math.log(chance / (1 - chance));
  for (const branch of tree.toReversed()) {
    if (branch.from === null) continue;
    branch.from.score += Math.log1p(-branch.chance) + softPlus(oddsOf(branch));
  }
  const through = new Map<Node, Node>();
  for (const branch of tree) {
    const { node, from, score } = branch;
    const isReached = from !== null && (from.from === null || through.has(from.node));
    if (isReached && score > Math.LN2 && oddsOf(branch) > 0) through.set(node, from.node);
  }
  return through;
};

/** Turns log-likelihoods into probabilities that add up to 1. */
export const posterior = (scores: readonly number[]): readonly number[] => {
  const most = Math.max(...scores);
  const parts = scores.map((score) => Math.exp(score - most));
  const all = parts.reduce((sum, part) => sum + part, 0);
  return parts.map((part) => part / all);
};

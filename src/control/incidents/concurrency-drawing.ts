// SPDX-License-Identifier: Apache-2.0
/** Wait-for graphs and interleavings as plain text in a fixed-width font, for terminals and Markdown. */
import type { StoredFinding } from '../../api/incident-concurrency.ts';
import { isCycle, mainPathOf, nodeText, offsetText, type StoredGraph } from './concurrency-text.ts';

type Interleaving = NonNullable<StoredFinding['interleaving']>;

/** Two lanes of this width fit into 100 columns beside the margin of a backtest. */
const LANE_WIDTH = 30;
const LANE_NAMES = ['A', 'B'];
const CONFLICT = '✗';

/** A line break in a span name would break the drawing, or end the Markdown block that holds it. */
const oneLine = (text: string): string => text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();

const graphLines = (graph: StoredGraph): readonly string[] => {
  const node = (index: number): string =>
    oneLine(nodeText(graph, index)) + (graph.nodes[index]?.isBlocker ? '  [blocker]' : '');
  const longest = mainPathOf(graph);
  const path = longest.length > 1 || isCycle(longest) ? longest : [];
  const chain = path.flatMap(({ from, label }) => [node(from), `│ ${oneLine(label)}`, '▼']);
  const last = path.at(-1);
  const main = isCycle(path)
    ? [...chain.slice(0, -1).map((line, at) => `${at === 0 ? '┌─►' : '│  '} ${line}`), '└───┘']
    : [...chain, ...(last === undefined ? [] : [node(last.to)])];
  const linked = new Set(graph.edges.flatMap(({ from, to }) => [from, to]));
  return [
    ...main,
    ...graph.edges
      .filter((edge) => !path.includes(edge))
      .map(({ from, to, label }) => `${node(from)} ── ${oneLine(label)} ─► ${node(to)}`),
    ...graph.nodes.flatMap((_, index) => (linked.has(index) ? [] : [node(index)])),
    ...(graph.omittedNodes === undefined ? [] : [`and ${graph.omittedNodes} more`]),
  ];
};

const wrapped = (text: string): readonly string[] =>
  oneLine(text).match(new RegExp(`\\S.{0,${LANE_WIDTH - 1}}(?= |$)|\\S{${LANE_WIDTH}}`, 'gu')) ?? [
    '',
  ];

const interleavingLines = ({ lanes, steps, omittedSteps }: Interleaving): readonly string[] => {
  const [first = [], second = []] = lanes.map(({ route }, at) =>
    wrapped(`${LANE_NAMES[at]}: ${route}`),
  );
  const rows = [
    ...Array.from({ length: Math.max(first.length, second.length) }, (_, at) => [
      '',
      first[at] ?? '',
      second[at] ?? '',
    ]),
    ...steps.flatMap(({ lane, offsetMs, text, isConflict }) =>
      wrapped(isConflict ? `${CONFLICT} ${text}` : text).map((line, at) => [
        at === 0 ? offsetText(offsetMs) : '',
        ...(lane === 0 ? [line, '│'] : ['│', line]),
      ]),
    ),
  ];
  const widthOf = (column: number): number =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return [
    ...rows.map(([time = '', a = '', b = '']) =>
      `${time.padStart(widthOf(0))}  ${a.padEnd(widthOf(1))}   ${b}`.trimEnd(),
    ),
    ...(omittedSteps === undefined ? [] : [`and ${omittedSteps} more steps`]),
    ...(steps.some(({ isConflict }) => isConflict) ? [`${CONFLICT} marks the conflict`] : []),
    ...lanes.map(({ traceId, pod }, at) =>
      oneLine(`${LANE_NAMES[at]}: trace ${traceId}${pod === undefined ? '' : `, pod ${pod}`}`),
    ),
  ];
};

/** The drawings of a finding, each as its lines; none, one or two. */
export const drawingsOf = ({
  waitFor,
  interleaving,
}: StoredFinding): readonly (readonly string[])[] =>
  [waitFor ? graphLines(waitFor) : [], interleaving ? interleavingLines(interleaving) : []].filter(
    (lines) => lines.length > 0,
  );

// SPDX-License-Identifier: Apache-2.0
// One run of a fault as a picture: who was cut from whom, every write of every client, and what the operator said.
import type { Played } from '../../rig/lab/play.ts';
import type { Scenario } from '../../rig/lab/scenarios.ts';

const [WIDTH, LEFT, RIGHT, ROW] = [860, 330, 840, 20];
const [GOOD, BAD, GREY] = ['#8fc1e3', '#d1495b', '#d0d7de'];

const text = (x: number, y: number, words: string, anchor = 'middle') =>
  `<text x="${Math.round(x)}" y="${Math.round(y)}" text-anchor="${anchor}">${words}</text>`;

const network = (scenario: Scenario, { cast }: Played, middle: number): readonly string[] => {
  const all = [...Array(cast.observer + 1).keys()];
  const place = (node: number) => {
    const angle = (2 * Math.PI * (node + 0.5)) / all.length;
    return [
      Math.round(105 + 72 * Math.sin(angle)),
      Math.round(middle - 62 * Math.cos(angle)),
    ] as const;
  };
  const isCut = (a: number, b: number) =>
    scenario.cut?.(cast).some(([from, to]) => from === a && to === b);
  const victim = scenario.kill ?? scenario.freeze;
  const halves = all.flatMap((a) =>
    all
      .filter((b) => b !== a)
      .map((b) => {
        const [[x, y], [toX, toY]] = [place(a), place(b)];
        const stroke = isCut(a, b) ? `"${BAD}" stroke-dasharray="4 3"` : `"${GREY}"`;
        return `<path d="M${x} ${y}L${(x + toX) / 2} ${(y + toY) / 2}" stroke-width="2" stroke=${stroke}/>`;
      }),
  );
  const nodes = all.map((node) => {
    const [x, y] = place(node);
    const fill = victim !== undefined && cast[victim] === node ? BAD : '#fff';
    return `<circle cx="${x}" cy="${y}" r="14" fill="${fill}" stroke="#24292f" stroke-width="${node === cast.leader ? 3 : 1}"/>${text(x, y + 4, node === cast.observer ? 'op' : `${node}`)}`;
  });
  return [...halves, ...nodes];
};

/** Returns the SVG. */
export const pictureOf = (title: string, scenario: Scenario, seen: Played): string => {
  const { writes, verdicts, lastedMs, withdrawnMs, followerWritesMs, cast } = seen;
  const x = (ms: number) => Math.round(LEFT + ((RIGHT - LEFT) * ms) / lastedMs);
  const y = (row: number) => 48 + ROW * row;
  const bar = (row: number, fromMs: number, toMs: number, fill: string) =>
    `<rect x="${x(fromMs)}" y="${y(row)}" width="${x(toMs) - x(fromMs)}" height="16" fill="${fill}"/>`;
  const bottom = y(writes.length + 1);
  const said = verdicts.flatMap(({ verdict, atMs }, index) => {
    const [fromMs, toMs] = [index === 0 ? 0 : atMs, verdicts[index + 1]?.atMs ?? lastedMs];
    const fits = x(toMs) - x(fromMs) > 5 * `${verdict}`.length;
    return [
      bar(0, fromMs, toMs, verdict === scenario.verdict ? '#f6d68a' : '#eaeef2'),
      fits ? text(x((fromMs + toMs) / 2), y(0) + 12, `${verdict}`) : '',
    ];
  });
  const clients = writes.flatMap((own, client) => [
    text(
      LEFT - 8,
      y(client + 1) + 12,
      client === cast.observer ? 'via the Service' : `writes to etcd-${client}`,
      'end',
    ),
    ...own
      .filter(
        ([, endMs], index) => index === 0 || (endMs === null) !== (own[index - 1]![1] === null),
      )
      .map(([startMs, endMs], index, runs) =>
        bar(client + 1, startMs, runs[index + 1]?.[0] ?? lastedMs, endMs === null ? BAD : GOOD),
      ),
  ]);
  const [actMs, act] = scenario.needsMove
    ? [followerWritesMs, `etcd-${seen.leaderAfter} leads`]
    : [withdrawnMs, 'out of the Service'];
  const height = bottom + 36;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="12" fill="#24292f" role="img">`,
    `<title>${title}</title><rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    `<text x="12" y="20" font-size="14" font-weight="bold">${title}</text>`,
    ...network(scenario, seen, height / 2 + 14),
    text(LEFT - 8, y(0) + 12, 'verdict', 'end'),
    ...said,
    ...clients,
    ...(actMs === undefined
      ? []
      : [
          `<path d="M${x(actMs)} ${y(1) - 3}V${bottom + 2}" stroke="#24292f" stroke-width="2"/>`,
          text(x(actMs), bottom + 14, act),
        ]),
    ...Array.from({ length: Math.floor(lastedMs / 5000) + 1 }, (_, tick) =>
      text(x(tick * 5000), y(0) - 6, `${tick * 5} s`),
    ),
    '</svg>\n',
  ].join('\n');
};

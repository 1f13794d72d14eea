// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseFigures } from '../../../rig/collector/figures.ts';
import { isReadyLine, parseLog } from '../../../rig/collector/log.ts';

const PAGE = `# HELP otelcol_exporter_sent_spans Number of spans
# TYPE otelcol_exporter_sent_spans counter
otelcol_exporter_sent_spans{exporter="otlp",service_name="otelcol"} 40
otelcol_exporter_sent_spans_total{exporter="otlphttp/json"} 2.5e+03
otelcol_process_uptime 0.25 1764018000000

odd{le="+Inf",note="a \\"quoted\\" \\\\ line\\nand },"} +Inf
`;

describe('parseFigures', () => {
  it('reads names, labels and values, with and without _total', () => {
    const figures = parseFigures(PAGE);
    expect(figures.sum('otelcol_exporter_sent_spans')).toBe(2540);
    expect(figures.sum('otelcol_exporter_sent_spans', { exporter: 'otlp' })).toBe(40);
    expect(figures.sum('otelcol_exporter_sent_spans', { exporter: 'otlphttp' })).toBe(0);
    expect(figures.of('otelcol_process_uptime')).toEqual([
      { name: 'otelcol_process_uptime', labels: {}, value: 0.25 },
    ]);
    expect(figures.has('otelcol_exporter_sent')).toBe(false);
  });

  it('reads escaped labels and infinity', () => {
    expect(parseFigures(PAGE).of('odd')).toEqual([
      {
        name: 'odd',
        labels: { le: '+Inf', note: 'a "quoted" \\ line\nand },' },
        value: Number.POSITIVE_INFINITY,
      },
    ]);
  });

  it('reads back any labels', async () => {
    const escaped = (value: string) =>
      value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme-ascii' }), fc.integer(), (label, value) => {
        const { all } = parseFigures(`up{a="${escaped(label)}",b="x"} ${value}`);
        expect(all).toEqual([{ name: 'up', labels: { a: label, b: 'x' }, value }]);
      }),
    );
  });
});

describe('parseLog', () => {
  it('reads lines of JSON, leaves out the rest, and knows readiness', () => {
    const lines = parseLog(
      '{"level":"info","msg":"Starting"}\npanic: boom\n{"level":"info","msg":"Everything is ready. Begin running and processing data."}\n{"lev',
    );
    expect(lines.map(({ msg }) => msg)).toHaveLength(2);
    expect(lines.map(isReadyLine)).toEqual([false, true]);
  });
});

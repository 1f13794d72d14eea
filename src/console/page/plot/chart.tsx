// SPDX-License-Identifier: Apache-2.0
import { useContext, useLayoutEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import type { Plot } from '../../model/plot.ts';
import { ThemeContext } from '../state/theme.ts';
import { chartOptions } from './chart-options.ts';

const dataOf = ({ timesMs, series }: Plot): UPlot.AlignedData => [
  [...timesMs],
  ...series.map(({ values }) => [...values]),
];

interface ChartProps {
  plot: Plot;
  width: number;
  height: number;
  /** The index of the time under the pointer. */
  onCursor: (index: number | null) => void;
}

/** The canvas of a plot. It is kept across updates, and with it the pointer's position. */
export const Chart = ({ plot, width, height, onCursor }: ChartProps) => {
  const element = useRef<HTMLDivElement>(null);
  const chart = useRef<UPlot | null>(null);
  const newest = useRef(plot);
  newest.current = plot;
  const shape = [
    useContext(ThemeContext),
    plot.unit,
    ...plot.series.map(({ role }) => role),
  ].join();
  useLayoutEffect(() => {
    if (!element.current) return undefined;
    const options = { ...chartOptions(() => newest.current, onCursor), width, height };
    const created = new UPlot(options, dataOf(plot), element.current);
    chart.current = created;
    return () => created.destroy();
  }, [shape]);
  useLayoutEffect(() => chart.current?.setData(dataOf(plot)), [plot]);
  useLayoutEffect(() => chart.current?.setSize({ width, height }), [width, height]);
  return <div ref={element} role="img" aria-label={`Plot: ${plot.title}`} />;
};

import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Span } from '../page.ts';
import { readDifference } from '../revert-difference.ts';
import type { Subcommand } from '../subcommand.ts';

const colored = (line: string): Span => {
  if (line.startsWith('+')) return { good: line };
  return line.startsWith('-') ? { bad: line } : line;
};

export const runDiff: Subcommand['run'] = async (asked) => {
  const cluster = await asked.cluster();
  const action = { namespace: cluster.namespace, name: asked.args[0]?.split('/').at(-1) ?? '' };
  const read = await readDifference(
    cluster,
    String(asked.options['operator'] ?? DEFAULT_PLACE),
    action,
  );
  if ('problem' in read) throw new Failure(EXIT.finding, read.problem);
  return {
    data: { objects: read.page.objects.map(({ kind, name, lines }) => ({ kind, name, lines })) },
    print: (page) => {
      for (const { kind, name, lines } of read.page.objects) {
        page.line({ strong: `${kind} ${name}` }, { faint: ' (- before, + after the revert)' });
        for (const line of lines ?? ['You may not read this object.']) page.line(colored(line));
      }
    },
  };
};

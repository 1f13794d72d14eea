// SPDX-License-Identifier: Apache-2.0
import { EXIT, Failure } from '../exit.ts';
import type { Asked, Subcommand } from '../subcommand.ts';
import { OPERATOR_OPTIONS, operatorOptionsOf } from '../ui/options.ts';

const namesCluster = ({ clusterFlags = [], options }: Asked): boolean =>
  clusterFlags.length > 0 || (options['operator'] ?? options['operatorUrl']) !== undefined;

const shopOf = async (asked: Asked) => {
  // Loaded only here: they are most of the operator.
  const { startShop } = await import('../demo/modelled.ts');
  const { simulationOf } = await import('../mcp/demo.ts');
  return simulationOf(await startShop(asked), asked.program);
};

/** Serves the Model Context Protocol on standard input and output. */
export const mcp: Subcommand = {
  name: 'mcp',
  summary: 'Let an AI assistant investigate Incidents and propose fixes, as an MCP server',
  examples: [
    ['Try it on a simulated shop, without a cluster', 'mcp --demo'],
    ['Serve every namespace that you may read', 'mcp --context prod'],
    [
      'Serve one namespace with its logs, and take proposals',
      'mcp --context prod -n shop --read-logs --propose',
    ],
  ],
  more: `A client of the Model Context Protocol starts this command and talks to it on standard input and output. It reads the cluster
with your kubeconfig, and ends when its input ends. It cannot approve, and writes nothing unless you set --propose.`,
  options: [
    ['--read-logs', "let case files quote pods' logs and changed values, with secrets masked"],
    ['--propose', 'let the assistant create HealingProposals, which another user must approve'],
    ['--demo', 'serve a simulated shop with a bad deploy; implies --read-logs and --propose'],
    ...OPERATOR_OPTIONS,
  ],
  ownsOutput: true,
  run: async (asked) => {
    const { demo, propose, readLogs } = asked.options;
    if (demo && namesCluster(asked))
      throw new Failure(EXIT.usage, '--demo uses no cluster: omit the flags that name one');
    const options = {
      ...operatorOptionsOf(asked),
      mayPropose: Boolean(propose ?? demo),
      readsLogs: Boolean(readLogs ?? demo),
    };
    // Loaded only here: the SDK takes long to load.
    const { serveMcp } = await import('../mcp/server.ts');
    let shop: ReturnType<typeof shopOf> | undefined;
    const simulate = demo ? () => (shop ??= shopOf(asked)) : null;
    const running = serveMcp(asked, { ...options, simulate });
    return { data: null, print: () => undefined, running };
  },
};

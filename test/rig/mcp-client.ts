// SPDX-License-Identifier: Apache-2.0
// The official MCP client, on `kubectl homeostat mcp`.
import { Client, type ClientOptions } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { onTestFinished } from 'vitest';
import { textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { PATIENCE_MS } from '../patience.ts';

/**
 * Starts the server, until the test ends.
 * @param args for Node: the script, `mcp`, and its flags
 * @param onFinished a concurrent test must give that of its context
 */
export const mcpClient = async (
  args: readonly string[],
  options: ClientOptions = {},
  onFinished = onTestFinished,
) => {
  const client = new Client({ name: 'test', version: '0.0.0' }, options);
  const patience = { timeout: PATIENCE_MS };
  onFinished(() => client.close());
  await client.connect(
    new StdioClientTransport({ command: process.execPath, args: [...args] }),
    patience,
  );
  const callRaw = async (name: string, input: Record<string, unknown> = {}) => {
    const { content, isError = false } = await client.callTool(
      { name, arguments: input },
      patience,
    );
    return { isError, text: textAt(content[0], 'text') };
  };
  /** Returns the JSON of the result's block, `isError`, and the case file if there is one. */
  const call = async (name: string, input: Record<string, unknown> = {}) => {
    const { isError, text } = await callRaw(name, input);
    const [, , json = '', ...lines] = text.split('\n');
    const caseFile = lines
      .slice(
        0,
        lines.findIndex((line) => line.startsWith('</')),
      )
      .join('\n');
    return { isError, ...JSON.parse(json), ...(caseFile && { caseFile }) };
  };
  return { client, call, callRaw };
};

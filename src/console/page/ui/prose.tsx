// SPDX-License-Identifier: Apache-2.0
/**
 * A message of the operator, as text. One passage in backticks, such as a statement, is set as code. With more
 * backticks the message is shown as it is, because they may belong to the statement.
 */
export const Prose = ({ text }: { text: string }) => {
  const [, before, quoted, after] = /^([^`]*)`([^`]+)`([^`]*)$/.exec(text) ?? [];
  return quoted === undefined ? (
    text
  ) : (
    <>
      {before}
      <code>{quoted}</code>
      {after}
    </>
  );
};

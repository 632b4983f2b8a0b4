import { createContext, type ReactNode, use } from 'react';

/** The labels of a form's fields, by the names of their parameters. */
export const FieldLabels = createContext<Record<string, string>>({});

/**
 * A sentence of the daemon, which is also written for the command line. What it has between backticks is shown as
 * code. An option that is a field of the form around it is called by that field's label.
 */
export function Sentence({ text = '' }: { text?: string }) {
  const labels = use(FieldLabels);
  const labelled = (words: string) =>
    words.replace(/(?<![\w-])--([\w-]+)/g, (option, name: string) =>
      Object.hasOwn(labels, name) ? `“${labels[name]}”` : option,
    );
  return text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 ? <code key={index}>{part}</code> : labelled(part)));
}

export const asSentence = (content: ReactNode) =>
  typeof content === 'string' ? <Sentence text={content} /> : content;

import type { ComponentChildren } from "preact";
import { SCROLLABLE } from "./scrollable";

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** `number` is aligned right, `wide` takes the spare width and wraps, `actions` has no visible title. */
  kind?: "number" | "wide" | "actions";
}

interface Props<Row> {
  label: string;
  columns: Column<Row>[];
  rows: Row[];
  rowKey: (row: Row, index: number) => string | number;
  /** It scrolls within a limited height, so that what follows stays in reach. */
  scrolls?: boolean;
}

/** A table, which becomes a list of labelled values at phone width. */
export function Table<Row>({ label, columns, rows, rowKey, scrolls }: Props<Row>) {
  return (
    <div class={scrolls ? "table scrolls" : "table"} {...SCROLLABLE}>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th key={title} scope="col" class={kind}>
                {kind === "actions" ? <span class="unseen">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={rowKey(row, index)}>
              {columns.map(({ title, kind, cell }) => (
                <td key={title} class={kind} data-title={title}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

import { useState } from "preact/hooks";

/** The result of a dry run, for as long as the inputs are those that it was made with. */
export function usePlan<T>(inputs: unknown[]): [T | undefined, (plan: T | undefined) => void] {
  const [checked, setChecked] = useState<{ inputs: unknown[]; plan: T | undefined }>();
  const current = checked?.inputs.every((input, index) => input === inputs[index]);
  return [current ? checked?.plan : undefined, (plan) => setChecked({ inputs, plan })];
}

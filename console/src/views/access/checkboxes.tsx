import { Checkbox } from "../../components/controls";
import { spelledOut } from "../../components/text";

interface Props<T> {
  label: string;
  options: readonly T[];
  describe?: (option: T) => string;
  chosen: T[];
  onChange: (chosen: T[]) => void;
}

/** Any number of the options. Without options it shows nothing. */
export function Checkboxes<T extends string>({
  label,
  options,
  describe = spelledOut,
  chosen,
  onChange,
}: Props<T>) {
  if (options.length === 0) return null;
  return (
    <fieldset class="checkboxes">
      <legend>{label}</legend>
      <div class="row">
        {options.map((option) => (
          <Checkbox
            key={option}
            label={describe(option)}
            checked={chosen.includes(option)}
            onChange={(checked) =>
              onChange(checked ? [...chosen, option] : chosen.filter((it) => it !== option))
            }
          />
        ))}
      </div>
    </fieldset>
  );
}

import { language } from "../preferences";
import { en, type Messages } from "./en";
import { zh } from "./zh";

const LANGUAGES = { en, zh };

/** The texts in the chosen language. The root component renders again when that changes. */
export let t: Messages = LANGUAGES[language.value];

language.subscribe(() => {
  t = LANGUAGES[language.value];
});

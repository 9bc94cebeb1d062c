import { language } from "../../preferences";
import { toChinese } from "./translate";

/** A text of the server in the page's language, or else in English. Pass it exactly as the server sent it. */
export function inLanguage(text: string): { text: string; lang: "en" | "zh" } {
  const chinese = language.value === "zh" ? toChinese(text) : undefined;
  return chinese === undefined ? { text, lang: "en" } : { text: chinese, lang: "zh" };
}

import mjml from "mjml";
import { orders, sentence } from "../sample.js";

const section = (order) => `<mj-section><mj-column><mj-text css-class="note">${sentence(order)}</mj-text><mj-button href="/${order.id}">Open</mj-button></mj-column></mj-section>`;
const head = '<mj-head><mj-style inline="inline">.note { color: red }</mj-style></mj-head>';

export default async () => (await mjml(`<mjml>${head}<mj-body>${orders(20).map(section).join("")}</mj-body></mjml>`)).html;

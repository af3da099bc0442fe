package interop;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.regex.Pattern;
import org.apache.rocketmq.filter.expression.EvaluationContext;
import org.apache.rocketmq.filter.expression.Expression;
import org.apache.rocketmq.filter.parser.SelectorParser;

/**
 * Makes up conditions and messages, and prints what Apache's filter says of them: a line each with the
 * condition, the message's properties and two answers, separated by tabs. An answer is "yes", "no" or
 * "refused". The first is Apache's own. The second is what it says when it is made to compare numbers as
 * numbers, as our filter does (SQL-5).
 *
 * <p>Arguments: the number of lines and a seed.
 */
public final class Conditions {
  private static final String[] NAMES = {"a", "b", "c", "none"};
  private static final String[] VALUES = {
    "5", "10", "-3", "5.5", "1e1", "+7", "007", "3000000000", "abc", "EU", "true", "TRUE", "x'y", "NaN", " 5", "5d"
  };
  private static final String[] NUMBERS = {"5", "10", "0", "7L", "5.5", "3000000000", "1E1", "-3", "+5", "- 7"};
  private static final String[] TEXTS = {"'5'", "'abc'", "'EU'", "'true'", "'x''y'", "''", "'b'", "'5.5'"};
  private static final Pattern WHOLE = Pattern.compile("(?<![\\w.'])(\\d+)L?(?![\\w.'])");

  private final Random random;

  private Conditions(long seed) {
    random = new Random(seed);
  }

  private String pick(String... from) {
    return from[random.nextInt(from.length)];
  }

  private String operand() {
    switch (random.nextInt(8)) {
      case 0:
      case 1:
      case 2:
      case 3:
        return pick(NAMES);
      case 4:
      case 5:
        return pick(NUMBERS);
      case 6:
        return pick(TEXTS);
      default:
        return pick("TRUE", "false", "NULL", "-a", "(a)", "(a = 5)");
    }
  }

  private String simple() {
    String left = random.nextInt(4) == 0 ? operand() : pick(NAMES);
    String not = random.nextInt(3) == 0 ? " NOT" : "";
    switch (random.nextInt(9)) {
      case 0:
        return left + pick(" = ", "=", " <> ") + operand();
      case 1:
      case 2:
        return left + pick(" > ", ">=", " < ", "<=") + operand();
      case 3:
        return left + not + " BETWEEN " + pick(NUMBERS) + " AND " + operand();
      case 4:
        return left + not + " IN (" + pick(TEXTS) + ", " + pick(TEXTS) + ")";
      case 5:
        return left + " IS" + not + " NULL";
      case 6:
        return left + not + pick(" contains ", " STARTSWITH ", " EndsWith ") + pick(TEXTS);
      case 7:
        return operand() + " = " + operand();
      default:
        return operand();
    }
  }

  private String condition(int depth) {
    if (depth == 0 || random.nextInt(3) == 0) {
      return simple();
    }
    switch (random.nextInt(4)) {
      case 0:
        return condition(depth - 1) + " AND " + condition(depth - 1);
      case 1:
        return condition(depth - 1) + " or " + condition(depth - 1);
      case 2:
        return "(" + condition(depth - 1) + ")";
      default:
        return "NOT (" + condition(depth - 1) + ")";
    }
  }

  private static String answer(String condition, Map<String, ?> properties) {
    Expression expression;
    try {
      expression = SelectorParser.parse(condition);
    } catch (Throwable refused) {
      return "refused";
    }
    EvaluationContext message =
        new EvaluationContext() {
          @Override
          public Object get(String name) {
            return properties.get(name);
          }

          @Override
          public Map<String, Object> keyValues() {
            return new LinkedHashMap<>(properties);
          }
        };
    try {
      return Boolean.TRUE.equals(expression.evaluate(message)) ? "yes" : "no";
    } catch (Throwable failed) {
      return "no";
    }
  }

  /**
   * Apache's filter reads any number beside a decimal constant, so each whole constant becomes one. It
   * refuses 0.0; no property lies between 0 and the number that stands in for it. It negates only what is a
   * number already, and it takes NaN for the greatest number.
   */
  private static String answerWithNumbers(String condition, Map<String, String> properties) {
    Map<String, Object> values = new LinkedHashMap<>(properties);
    values.replaceAll((name, value) -> value.equals("NaN") ? "NaN?" : value);
    try {
      values.put("numberA", Double.valueOf((String) values.get("a")));
    } catch (NumberFormatException noNumber) {
      values.put("numberA", values.get("a"));
    }
    String decimal =
        WHOLE.matcher(condition).replaceAll(whole -> whole.group(1).equals("0") ? "1E-300" : "$1.0");
    return answer(decimal.replace("-a", "-numberA"), values);
  }

  public static void main(String[] arguments) {
    int count = Integer.parseInt(arguments[0]);
    Conditions made = new Conditions(Long.parseLong(arguments[1]));
    for (int i = 0; i < count; ++i) {
      Map<String, String> properties = new LinkedHashMap<>();
      StringJoiner printed = new StringJoiner(";");
      for (String name : new String[] {"a", "b", "c"}) {
        String value = made.pick(VALUES);
        properties.put(name, value);
        printed.add(name + "=" + value);
      }
      String condition = made.condition(2);
      String own = answer(condition, properties);
      String corrected = own.equals("refused") ? own : answerWithNumbers(condition, properties);
      System.out.println(String.join("\t", condition, printed.toString(), own, corrected));
    }
  }
}

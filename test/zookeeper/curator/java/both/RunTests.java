import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClasspathRoots;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Lists or runs JUnit tests. The name of a test is CLASS#METHOD.
 *
 * <p>"list JAR" prints the names of all tests in the jar. "run NAME..." prints a line for each event, with three fields
 * between tabs: started, passed, failed or skipped; the name; the reason. All other output goes to stderr.
 */
public class RunTests implements TestExecutionListener {
  private static final PrintStream EVENTS = System.out;
  private TestPlan plan;

  public static void main(String[] args) {
    System.setOut(System.err);
    LauncherDiscoveryRequestBuilder request = LauncherDiscoveryRequestBuilder.request();
    if (args[0].equals("list")) {
      request.selectors(selectClasspathRoots(Set.of(Path.of(args[1]))));
      TestPlan plan = LauncherFactory.create().discover(request.build());
      for (TestIdentifier root : plan.getRoots()) {
        for (TestIdentifier test : plan.getDescendants(root)) nameOf(test).ifPresent(EVENTS::println);
      }
    } else {
      for (int index = 1; index < args.length; index++) request.selectors(selectMethod(args[index]));
      LauncherFactory.create().execute(request.build(), new RunTests());
    }
    EVENTS.flush();
    // Some tests leave threads behind, which would keep the JVM alive.
    Runtime.getRuntime().halt(0);
  }

  @Override
  public void testPlanExecutionStarted(TestPlan plan) {
    this.plan = plan;
  }

  @Override
  public void executionStarted(TestIdentifier test) {
    if (test.isTest()) report("started", test, "");
  }

  @Override
  public void executionSkipped(TestIdentifier test, String reason) {
    report("skipped", test, reason);
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    result.getThrowable().ifPresent(Throwable::printStackTrace);
    String reason = result.getThrowable().map(RunTests::describe).orElse("");
    switch (result.getStatus()) {
      case SUCCESSFUL -> {
        if (test.isTest()) report("passed", test, "");
      }
      case ABORTED -> report("skipped", test, reason);
      case FAILED -> report("failed", test, reason);
    }
  }

  /** An event of a class is reported for each of its tests. */
  private void report(String event, TestIdentifier test, String reason) {
    for (TestIdentifier child : plan.getChildren(test)) report(event, child, reason);
    nameOf(test).ifPresent(name -> {
      String line = event + "\t" + name + "\t" + reason.lines().findFirst().orElse("").replace('\t', ' ');
      System.err.println(line);
      EVENTS.println(line);
    });
  }

  /** Most assertions have no message, so the description names the line of the test, too. */
  private static String describe(Throwable error) {
    String text = error.getClass().getSimpleName();
    if (error.getMessage() != null) text += ": " + error.getMessage().strip().lines().findFirst().orElse("");
    for (StackTraceElement frame : error.getStackTrace()) {
      if (frame.getClassName().matches("org\\.apache\\.curator\\.(?!test\\.).*\\.(Base)?Test.*")) {
        return text + " (" + frame.getFileName() + ":" + frame.getLineNumber() + ")";
      }
    }
    return text;
  }

  private static Optional<String> nameOf(TestIdentifier test) {
    return test.getSource()
        .filter(MethodSource.class::isInstance)
        .map(MethodSource.class::cast)
        .map(method -> method.getClassName() + "#" + method.getMethodName());
  }
}

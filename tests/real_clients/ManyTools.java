import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.common.utils.Exit;

/**
 * Runs many of Kafka's tools in one JVM, one after the other.
 *
 * <p>A request is a line with the standard input, the main class and the arguments. The response is a line with the
 * exit code, standard output and standard error. Fields are separated by commas, and text is in Base64.
 */
public class ManyTools {
    private static final ByteArrayOutputStream OUT = new ByteArrayOutputStream();
    private static final ByteArrayOutputStream ERR = new ByteArrayOutputStream();
    private static final Queue<Runnable> HOOKS = new ConcurrentLinkedQueue<>();
    private static String response;

    public static void main(String[] ignored) throws Exception {
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        PrintStream responses = System.out;
        System.setOut(new PrintStream(OUT, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(ERR, true, StandardCharsets.UTF_8));
        Exit.setShutdownHookAdder((name, hook) -> HOOKS.add(hook));
        Exit.setExitProcedure((code, message) -> {
            end(code);
            throw new Error("exit");
        });
        for (String line; (line = requests.readLine()) != null; ) {
            run(Arrays.stream(line.split(",", -1)).map(ManyTools::decode).toArray(String[]::new));
            responses.println(response);
        }
        System.exit(0);
    }

    private static void run(String[] fields) throws ReflectiveOperationException {
        response = null;
        OUT.reset();
        ERR.reset();
        System.setIn(new ByteArrayInputStream(fields[0].getBytes(StandardCharsets.UTF_8)));
        Object arguments = Arrays.copyOfRange(fields, 2, fields.length);
        try {
            Class.forName(fields[1]).getMethod("main", String[].class).invoke(null, arguments);
            end(0);
        } catch (InvocationTargetException uncaught) {
            uncaught.getCause().printStackTrace();
            end(1);
        }
    }

    /** Only the first exit counts. A tool may catch the Error, print it and exit again, which a process cannot. */
    private static void end(int code) {
        if (response != null) {
            return;
        }
        for (Runnable hook; (hook = HOOKS.poll()) != null; ) {
            hook.run();
        }
        Base64.Encoder encoder = Base64.getEncoder();
        response = code + "," + encoder.encodeToString(OUT.toByteArray()) + "," + encoder.encodeToString(ERR.toByteArray());
    }

    private static String decode(String field) {
        return new String(Base64.getDecoder().decode(field), StandardCharsets.UTF_8);
    }
}

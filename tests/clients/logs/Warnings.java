// SPDX-License-Identifier: Apache-2.0
// Prints the warnings and errors of Apache Kafka's consumer behind the thread's name.
import java.lang.reflect.Proxy;
import java.util.Arrays;
import org.slf4j.ILoggerFactory;
import org.slf4j.Logger;
import org.slf4j.helpers.NOP_FallbackServiceProvider;

public class Warnings extends NOP_FallbackServiceProvider {
    @Override
    public ILoggerFactory getLoggerFactory() {
        var logger = (Logger) Proxy.newProxyInstance(Logger.class.getClassLoader(), new Class<?>[] {Logger.class},
            (proxy, method, arguments) -> {
                String name = method.getName();
                if (name.equals("warn") || name.equals("error"))
                    System.out.println(Thread.currentThread().getName() + " says " + Arrays.deepToString(arguments));
                return name.startsWith("is") ? name.equals("isWarnEnabled") || name.equals("isErrorEnabled") : null;
            });
        return name -> logger;
    }
}

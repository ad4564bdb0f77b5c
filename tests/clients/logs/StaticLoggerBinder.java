// SPDX-License-Identifier: Apache-2.0
// Prints the warnings and errors of Apache Kafka's consumer behind the thread's name. SLF4J finds this class by its name.
package org.slf4j.impl;

import java.lang.reflect.Proxy;
import java.util.Arrays;
import org.slf4j.ILoggerFactory;
import org.slf4j.Logger;

public class StaticLoggerBinder {
    public static StaticLoggerBinder getSingleton() {
        return new StaticLoggerBinder();
    }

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

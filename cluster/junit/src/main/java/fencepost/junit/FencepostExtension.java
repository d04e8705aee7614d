package fencepost.junit;

import java.util.Optional;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** Connects {@link FencepostTest} to the life cycle of JUnit's tests. */
final class FencepostExtension implements BeforeEachCallback, AfterEachCallback, ParameterResolver {
    @Override
    public void beforeEach(ExtensionContext context) {
        Cluster cluster = cluster(context);
        cluster.isolation.accept(context);
        cluster.beginTest();
    }

    @Override
    public void afterEach(ExtensionContext context) throws InterruptedException {
        Cluster cluster = cluster(context);
        try {
            try {
                cluster.awaitUndecidedCounts();
            } finally {
                cluster.recover();
            }
        } finally {
            cluster.printWarnings(); // one may explain why the cluster did not recover
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Cluster.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return cluster(context);
    }

    private static Cluster cluster(ExtensionContext context) {
        return Launcher.cluster(settingsOf(context).orElseThrow());
    }

    /** Returns the annotation of the test class or, for a nested one, of the nearest class around it. */
    private static Optional<FencepostTest> settingsOf(ExtensionContext context) {
        return context.getTestClass()
                .flatMap(type -> AnnotationSupport.findAnnotation(type, FencepostTest.class))
                .or(() -> context.getParent().flatMap(FencepostExtension::settingsOf));
    }
}

package fencepost.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.util.ClassUtils;

/** Gives the Spring context of a {@link FencepostTest} the cluster's address, and the cluster as a bean. */
final class SpringSupport implements ContextCustomizerFactory {
    /** The classes that have a {@link FencepostTest} and that Spring manages. */
    static final Set<Class<?>> TEST_CLASSES = ConcurrentHashMap.newKeySet();

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> type, List<ContextConfigurationAttributes> attributes) {
        FencepostTest settings = TestContextAnnotationUtils.findMergedAnnotation(type, FencepostTest.class);
        if (settings == null) {
            return null;
        }
        TEST_CLASSES.add(type);
        return new Customizer(settings);
    }

    /** Spring reuses a context only for an equal customizer, so no test gets one that uses another cluster. */
    private record Customizer(FencepostTest settings) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration merged) {
            Cluster cluster = Launcher.cluster(settings);
            Map<String, Object> properties = new HashMap<>();
            for (String name : settings.bootstrapProperties()) {
                properties.put(name, cluster.bootstrapServers());
            }
            if (settings.schemaRegistry()) {
                for (String name : settings.schemaRegistryProperties()) {
                    properties.put(name, cluster.schemaRegistryUrl());
                }
            }
            context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("fencepost", properties));
            context.getBeanFactory().registerSingleton("fencepostCluster", cluster);
            if (ClassUtils.isPresent("org.springframework.kafka.core.ConsumerFactory", context.getClassLoader())) {
                CachedContexts.add(cluster, context);
                if (settings.watch()) {
                    context.getBeanFactory().addBeanPostProcessor(SpringKafka.watcher(cluster));
                }
            }
        }
    }
}

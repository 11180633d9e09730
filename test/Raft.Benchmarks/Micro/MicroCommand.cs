using BenchmarkDotNet.Columns;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Exporters;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Loggers;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.NoEmit;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Micro;

/// <summary>Runs the in-process BenchmarkDotNet benchmarks of components that need neither fsync nor the network.</summary>
internal static class MicroCommand
{
    public static int Run(string[] options)
    {
        var commandLine = new CommandOptions("micro", options, "filter", "directory");

        // Run in process, because BenchmarkDotNet's generated project would have to restore and rebuild all of our projects.
        var config = ManualConfig.CreateEmpty()
            .AddJob(Job.ShortRun.WithToolchain(InProcessNoEmitToolchain.Instance))
            .AddDiagnoser(MemoryDiagnoser.Default)
            .AddColumnProvider(DefaultColumnProviders.Instance)
            .AddExporter(MarkdownExporter.GitHub)
            .AddLogger(ConsoleLogger.Default)
            .WithArtifactsPath(commandLine.Directory("micro"));
        Type[] benchmarks =
        [
            typeof(SerializerBenchmarks), typeof(LogBenchmarks), typeof(BatchBenchmarks), typeof(QuorumBenchmarks),
            typeof(EntityLogBenchmarks),
        ];
        var summaries = BenchmarkSwitcher.FromTypes(benchmarks).Run(["--filter", commandLine.Text("filter", "*")], config);
        return summaries.Any(
            static summary => summary.HasCriticalValidationErrors || summary.Reports.Any(static report => !report.Success))
            ? 1
            : 0;
    }
}

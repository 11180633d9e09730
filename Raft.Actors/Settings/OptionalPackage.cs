namespace Raft.Actors.Settings;

/// <summary>
/// Finds our optional packages: an application that does not need them has neither them nor their dependencies. The
/// application only refers to the package. It is loaded when a setting asks for it.
/// </summary>
internal static class OptionalPackage
{
    /// <summary>Makes what a package adds.</summary>
    /// <typeparam name="T">The interface that it implements.</typeparam>
    /// <param name="package">The package's name, which is also its assembly's and namespace's.</param>
    /// <param name="type">The name of the class, which has a constructor without parameters.</param>
    /// <returns>A new one; null where the application does not have the package.</returns>
    public static T? Find<T>(string package, string type)
        where T : class
    {
        try
        {
            return (T)Activator.CreateInstance(Type.GetType($"{package}.{type}, {package}", throwOnError: true)!)!;
        }
        catch (FileNotFoundException missing) when (missing.FileName?.Split(',')[0] == package)
        {
            return null;
        }
    }

    /// <summary>The same, where nothing goes on without it.</summary>
    /// <param name="package">The package's name.</param>
    /// <param name="type">The name of the class.</param>
    /// <param name="asker">The thing that needs it: a setting with its value, or a file.</param>
    /// <exception cref="RaftConfigurationException">The application does not have the package.</exception>
    public static T Require<T>(string package, string type, string asker)
        where T : class =>
        Find<T>(package, type) ?? throw new RaftConfigurationException($"{asker}: {Advice(package)}");

    /// <summary>The advice for a missing package.</summary>
    public static string Advice(string package) =>
        $"needs the package {package}; add it to the application (dotnet add package {package})";
}

namespace Raft;

/// <summary>
/// Loads the library's optional packages by reflection when a setting requires them. An application enables a package just by
/// referencing it, and otherwise needs neither the package nor its dependencies.
/// </summary>
internal static class OptionalPackage
{
    /// <summary>Creates an instance of a class from an optional package.</summary>
    /// <typeparam name="T">The interface that the class implements.</typeparam>
    /// <param name="package">The package's name, which is also its assembly name and namespace.</param>
    /// <param name="type">The name of the class, which must have a parameterless constructor.</param>
    /// <returns>The new instance, or null if the application does not reference the package.</returns>
    public static T? TryCreate<T>(string package, string type)
        where T : class
    {
        try
        {
            return (T)Activator.CreateInstance(Type.GetType($"{package}.{type}, {package}", throwOnError: true)!)!;
        }
        catch (FileNotFoundException exception) when (exception.FileName?.Split(',')[0] == package)
        {
            return null;
        }
    }

    /// <summary>Creates an instance of a class from an optional package, and throws if the package is missing.</summary>
    /// <param name="package">The package's name.</param>
    /// <param name="type">The name of the class.</param>
    /// <param name="requiredBy">The setting (with its value) or file that requires the package, for the error message.</param>
    /// <exception cref="RaftConfigurationException">The application does not reference the package.</exception>
    public static T Require<T>(string package, string type, string requiredBy)
        where T : class =>
        TryCreate<T>(package, type) ?? throw new RaftConfigurationException($"{requiredBy}: {MissingPackageMessage(package)}");

    /// <summary>Returns the error text that explains how to add a missing package.</summary>
    public static string MissingPackageMessage(string package) =>
        $"requires the package {package}; add it to the application (dotnet add package {package})";
}
